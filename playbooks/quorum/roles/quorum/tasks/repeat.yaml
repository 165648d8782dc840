- name: Check whether the cluster has committed the change
  uri:
    url: "{{ hostvars[quorum_via].quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
  delegate_to: "{{ quorum_via }}"
  register: quorum_view
  until: quorum_is_committed or quorum_view.attempts >= quorum_polls
  retries: "{{ quorum_polls }}"
  delay: 1
  changed_when: false

# If the first proposal is only late, Raft ignores the second.
- name: Propose the change again
  uri:
    url: "{{ hostvars[quorum_via].quorum_url }}"
    method: POST
    body_format: json
    body: "{{ quorum_change }}"
  delegate_to: "{{ quorum_via }}"
  changed_when: true
  when: not quorum_is_committed
