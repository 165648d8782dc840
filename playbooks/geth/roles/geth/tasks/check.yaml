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
    that: (geth_nodes.resources | first | default({})).status.readyReplicas | default(0) == geth_replicas
    fail_msg: "{{ geth_namespace }}: the number of ready nodes is not {{ geth_replicas }}"
    quiet: true
