- name: Check that a member responds
  assert:
    that: quorum_living | length > 0
    fail_msg: the cluster exists, but none of its nodes answers, so {{ inventory_hostname }} cannot join; start them first
    quiet: true

# A node that lost its chain rejoins as a new member, because IDs are never reused.
- name: Take out the previous member at this address
  uri:
    url: "{{ quorum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_removePeer, params: ["{{ item.raftId }}"]}
  loop: "{{ quorum_at_own_address }}"
  loop_control:
    label: "{{ item.raftId }}"
  delegate_to: "{{ quorum_gateway }}"
  throttle: 1
  register: quorum_taken_out
  until: quorum_taken_out.json.error is not defined
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: true

- name: Add the node to the cluster
  uri:
    url: "{{ quorum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: "{{ 'raft_addLearner' if quorum_learner_first else 'raft_addPeer' }}", params: ["{{ quorum_enode }}"]}
  delegate_to: "{{ quorum_gateway }}"
  throttle: 1
  register: quorum_added
  until: quorum_added.json.result is defined
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: true

- name: Save the assigned Raft ID
  copy:
    content: "{{ quorum_added.json.result }}\n"
    dest: "{{ quorum_home }}/raft-id"
    mode: "0644"
