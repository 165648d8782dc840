- name: Read the assigned Raft ID
  slurp:
    path: "{{ quorum_home }}/raft-id"
  register: quorum_raft_id
  when: quorum_joins or quorum_joined.stat.exists

- name: Start a node that does not wait for its wave
  when: not quorum_is_serving
  block:
    - name: Run the node
      import_tasks: unit.yaml

    - name: Record where the node answers
      set_fact:
        quorum_url: "{{ quorum_rpc }}"

- name: Register in the catalog
  include_tasks: register.yaml
  when: quorum_catalog | length > 0

# An election may need a member that has yet to start.
- name: Wait until the node reports a leader
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_leader, params: []}
  register: quorum_leader
  until: quorum_leader.json.result is defined
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false
  when: quorum_joins or quorum_resuming | length == 0

- name: Mark the join as finished
  file:
    path: "{{ quorum_home }}/joining"
    state: absent
  when: quorum_joins or quorum_unfinished.stat.exists

- name: Promote a learner to a voter
  include_tasks: promote.yaml
  when: quorum_learns
