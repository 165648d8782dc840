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

# This only reports, so checking a dev network does not require kubectl.
- name: Read each node's status
  command:
    argv: "{{ geth_kubectl_in_namespace + ['exec', item, '--container=geth', '--'] + geth_print_status }}"
  loop: "{{ geth_pods }}"
  register: geth_statuses
  check_mode: false
  changed_when: false
  failed_when: false

# The console prints a string in quotes.
- name: Show each node's status
  debug:
    msg: >-
      {{ item.item }}: {{ item.stdout | trim | trim('"') if item.rc == 0 else 'unknown: ' ~ item.stderr | default(item.msg, true) }}
  loop: "{{ geth_statuses.results }}"
  loop_control:
    label: "{{ item.item }}"

# A pod is ready as soon as JSON-RPC responds, even if its node never syncs. The dev network makes blocks only for transactions.
- name: Check that the nodes follow the chain
  when: geth_network != 'dev'
  block:
    - name: Read the age of each node's newest block
      command:
        argv: "{{ geth_kubectl_in_namespace + ['exec', item, '--container=geth', '--'] + geth_print_block_age }}"
      loop: "{{ geth_pods }}"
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
