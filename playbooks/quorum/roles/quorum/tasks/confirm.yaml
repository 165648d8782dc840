# Raft answers a proposal before it commits it, and may drop it silently. These tasks wait until the member list of the host `quorum_via`
# satisfies `quorum_is_committed`, and repeat the request `quorum_change` if it does not.
- name: Repeat the proposal if Raft has dropped it
  include_tasks: repeat.yaml
  loop: [5, 10]
  loop_control:
    loop_var: quorum_polls

- name: Wait until the cluster has committed the change
  uri:
    url: "{{ hostvars[quorum_via].quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
  delegate_to: "{{ quorum_via }}"
  register: quorum_view
  until: quorum_is_committed
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false
