- name: Read a member's block height
  uri:
    url: "{{ hostvars[quorum_gateway].quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_blockNumber, params: []}
  delegate_to: "{{ quorum_gateway }}"
  register: quorum_height
  changed_when: false

- name: Wait until the learner has caught up
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_blockNumber, params: []}
  register: quorum_own_height
  until: quorum_own_height.json.result | default('0x0') | int(base=16) >= quorum_height.json.result | int(base=16)
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false

- name: Make the learner a voter
  vars:
    quorum_via: "{{ quorum_gateway }}"
    quorum_change: {jsonrpc: "2.0", id: 1, method: raft_promoteToPeer, params: ["{{ quorum_own_id }}"]}
    quorum_is_committed: >-
      {{ quorum_listed | selectattr('raftId', 'equalto', quorum_own_id) | selectattr('role', 'in', ['minter', 'verifier']) | list | length > 0 }}
  block:
    # The request fails if the node is a voter already, so only the member list decides.
    - name: Promote it to a voter
      uri:
        url: "{{ hostvars[quorum_via].quorum_url }}"
        method: POST
        body_format: json
        body: "{{ quorum_change }}"
      delegate_to: "{{ quorum_via }}"
      throttle: 1
      changed_when: true

    - name: Confirm the promotion
      import_tasks: confirm.yaml
