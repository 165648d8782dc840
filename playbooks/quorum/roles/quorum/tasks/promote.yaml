- name: Read a member's block height
  uri:
    url: "{{ quorum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_blockNumber, params: []}
  delegate_to: "{{ quorum_gateway }}"
  register: quorum_height
  changed_when: false

- name: Wait until the learner has caught up
  uri:
    url: "{{ quorum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_blockNumber, params: []}
  register: quorum_own_height
  until: quorum_own_height.json.result | default('0x0') | int(base=16) >= quorum_height.json.result | int(base=16)
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false

- name: Promote it to a voter
  uri:
    url: "{{ quorum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_promoteToPeer, params: ["{{ quorum_raft_id.content | b64decode | trim | int }}"]}
  delegate_to: "{{ quorum_gateway }}"
  throttle: 1
  register: quorum_promoted
  until: quorum_promoted.json.result | default(false)
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: true
