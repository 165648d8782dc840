- name: Wait until the node is connected to all others
  uri:
    url: "{{ ethereum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: net_peerCount, params: []}
  register: ethereum_connected
  until: ethereum_connected is success and ethereum_connected.json.result | int(base=16) >= ethereum_members | length - 1
  retries: "{{ ethereum_timeout }}"
  delay: 1
  changed_when: false

- name: Read the newest block
  uri:
    url: "{{ ethereum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_blockNumber, params: []}
  register: ethereum_newest
  changed_when: false

- name: Read the client's version
  uri:
    url: "{{ ethereum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: web3_clientVersion, params: []}
  register: ethereum_client_version
  changed_when: false

- name: Read the node's command line
  systemd:
    name: ethereum
  register: ethereum_service

- name: Describe the node
  set_fact:
    ethereum_summary: >-
      {{ inventory_hostname }}: {{ ethereum_client_version.json.result }}, {{ 'signer' if '--mine' in ethereum_service.status.ExecStart.split() else 'observer' }},
      peers {{ ethereum_connected.json.result | int(base=16) }}, height {{ ethereum_newest.json.result | int(base=16) }}

- name: Show the nodes
  debug:
    msg: |-
      {% for node in ansible_play_hosts | map('extract', hostvars) | selectattr('ethereum_summary', 'defined') %}
      {{ node.ethereum_summary }}
      {% endfor %}
  run_once: true

- name: Wait until every node is three blocks past the newest block
  uri:
    url: "{{ ethereum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_blockNumber, params: []}
  register: ethereum_later
  until: ethereum_later.json.result | default('0x0') | int(base=16) >= ethereum_settled | int + 3
  retries: "{{ ethereum_timeout }}"
  delay: 1
  changed_when: false

- name: Read the genesis block and the block to compare
  uri:
    url: "{{ ethereum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_getBlockByNumber, params: ["0x{{ '%x' | format(item | int) }}", false]}
  register: ethereum_blocks
  changed_when: false
  loop: [0, "{{ ethereum_settled }}"]

- name: Check that all nodes have the same blocks
  assert:
    that: ethereum_in_run | map('extract', hostvars, ['ethereum_blocks', 'results', item]) | map(attribute='json.result.hash') | unique | list | length == 1
    fail_msg: "{{ ['the nodes have different genesis files', 'the nodes are on different chains'][item] }}"
    quiet: true
  loop: [0, 1]
