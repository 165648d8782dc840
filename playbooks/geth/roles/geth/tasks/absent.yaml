- name: Remove the namespace and its contents, including volumes
  k8s:
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    kind: Namespace
    name: "{{ geth_namespace }}"
    state: absent
    wait: true
    wait_timeout: "{{ geth_timeout }}"
    wait_sleep: 2
