# The one test of a node's health: it has a leader, a majority, its peers, and the highest block of any node.
- name: Read the newest block of each node
  uri:
    url: "{{ hostvars[item].quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_getBlockByNumber, params: [latest, false]}
    timeout: 5
  loop: "{{ quorum_nodes | reject('in', quorum_uninspected) | list }}"
  delegate_to: "{{ item }}"
  register: quorum_heads
  ignore_unreachable: true
  changed_when: false
  failed_when: false
  when: hostvars[item].quorum_url is defined

- name: Wait until the node has a leader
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

# A node that has lost blocks or made its own keeps voting, and reports no error.
- name: Wait until the node has the highest block
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_getBlockByNumber, params: ["{{ quorum_highest.number }}", false]}
  register: quorum_block
  until: quorum_block.json.result.hash is defined and quorum_highest.hash in [quorum_block.json.result.hash, none]
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false

# A leader that is cut off keeps its role.
- name: Wait until the node reaches a majority
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
  register: quorum_view
  until: quorum_voters | select | list | length * 2 > quorum_voters | length
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false

# Raft has its own connections. Without peers, a node accepts transactions that never reach the leader.
- name: Wait until every active member is a peer
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: net_peerCount, params: []}
  register: quorum_peer_count
  until: quorum_peer_count.json.result | default('0x0') | int(base=16) >= quorum_active_members | length - 1
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false

- name: Record that the node is healthy
  set_fact:
    quorum_is_unproven: false
