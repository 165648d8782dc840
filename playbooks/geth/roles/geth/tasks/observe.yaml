- name: Read the existing namespace
  k8s_info:
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    kind: Namespace
    name: "{{ geth_namespace }}"
  register: geth_live_namespace

- name: Read the existing StatefulSet
  k8s_info:
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    namespace: "{{ geth_namespace }}"
    api_version: apps/v1
    kind: StatefulSet
    name: geth
  register: geth_live_set

- name: Read the existing Service for peers
  k8s_info:
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    namespace: "{{ geth_namespace }}"
    kind: Service
    name: geth-p2p
  register: geth_live_p2p

- name: List the existing volume claims
  k8s_info:
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    namespace: "{{ geth_namespace }}"
    kind: PersistentVolumeClaim
  register: geth_live_claims

# geth exits if its volume has another network's chain.
- name: Check that the network stays the same
  assert:
    that: geth_live_network == geth_network
    fail_msg: >-
      the volumes in {{ geth_namespace }} belong to the network {{ geth_live_network }}. For {{ geth_network }}, use another geth_namespace,
      or first delete them with `-e geth_state=absent`
    quiet: true
  when: geth_live_namespace.resources[0].metadata.deletionTimestamp is undefined

# A pod that waits for its volume would block every later rollout of the running nodes.
- name: Check the snapshot for new nodes
  when: geth_snapshot | length > 0 and geth_new_claims | length > 0 and geth_live_set.resources | length > 0
  block:
    - name: Read the snapshot
      k8s_info:
        kubeconfig: "{{ geth_kubeconfig or omit }}"
        context: "{{ geth_context or omit }}"
        namespace: "{{ geth_namespace }}"
        api_version: snapshot.storage.k8s.io/v1
        kind: VolumeSnapshot
        name: "{{ geth_snapshot }}"
      register: geth_live_snapshot

    - name: Check that the snapshot is ready
      assert:
        that: geth_live_snapshot.resources[0].status.readyToUse | default(false)
        fail_msg: the VolumeSnapshot {{ geth_namespace }}/{{ geth_snapshot }} does not exist or is not ready
        quiet: true
