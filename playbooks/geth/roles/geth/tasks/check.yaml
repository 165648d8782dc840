- name: Read the StatefulSet's status
  k8s_info:
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    api_version: apps/v1
    kind: StatefulSet
    name: geth
    namespace: "{{ geth_namespace }}"
  register: geth_nodes

- name: Check that all nodes are ready
  assert:
    that: (geth_nodes.resources | first | default({})).status.readyReplicas | default(0) == geth_replicas | int
    fail_msg: "{{ geth_namespace }}: the number of ready nodes is not {{ geth_replicas }}"
    quiet: true

# A pod is ready as soon as JSON-RPC responds, even if its node never syncs. The dev network makes blocks only for transactions.
- name: Check that the nodes follow the chain
  when: geth_network != 'dev'
  block:
    - name: Read the age of each node's newest block
      command:
        argv: "{{ geth_kubectl_in_namespace + ['exec', item, '--container=geth', '--'] + geth_print_block_age }}"
      loop: "{{ range(geth_replicas | int) | map('string') | map('regex_replace', '^', 'geth-') | list }}"
      register: geth_block_ages
      check_mode: false
      changed_when: false

    - name: Check that each node has a recent block
      assert:
        that: item.stdout | trim is match('-?[0-9]+$') and item.stdout | int <= geth_max_block_age | int
        fail_msg: >-
          {{ geth_namespace }}: {{ item.item }} is not in sync (age of its newest block in seconds: {{ item.stdout | trim }}).
          {{ 'It is still catching up, or has stopped syncing' if geth_runs_consensus else
             'It cannot sync without a consensus client: connect your own, or set geth_consensus_image' }}
        quiet: true
      loop: "{{ geth_block_ages.results }}"
      loop_control:
        label: "{{ item.item }}"
