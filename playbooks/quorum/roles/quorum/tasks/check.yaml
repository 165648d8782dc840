- name: Record where the node answers
  set_fact:
    quorum_url: "{{ quorum_url | default(quorum_rpc) }}"

- name: Check that every node is a member
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
  register: quorum_seen
  until: >-
    quorum_active | length == quorum_nodes | length and quorum_seen.json.result | length == quorum_nodes | length
    if quorum_in_run == quorum_nodes and groups['quorum'] | difference(ansible_play_hosts_all) | length == 0
    else quorum_address in quorum_active
  vars:
    # Before 2.5, members had no `nodeActive`; before 2.4, they had no `role` and `hostname` was called `ip`.
    quorum_active: >-
      {%- set active = [] -%}
      {%- for member in quorum_seen.json.result | default([]) if member.nodeActive | default(true) and member.role | default('any') -%}
      {%- set _ = active.append(member.hostname | default(member.ip)) -%}
      {%- endfor -%}
      {{ active }}
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false

- name: Check the node's health
  import_tasks: health.yaml

- name: Send a transaction
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_sendRawTransaction, params: ["{{ quorum_transaction }}"]}
  register: quorum_sent
  failed_when: quorum_sent.json.result is not defined
  run_once: true
  when: quorum_transaction is defined

- name: Wait until the transaction is in a block on every node
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_getTransactionReceipt, params: ["{{ quorum_sent.json.result }}"]}
  register: quorum_receipt
  until: quorum_receipt.json.result | default({}, true) | length > 0
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false
  when: quorum_transaction is defined

- name: Read the node's status
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: "{{ item }}", params: []}
  loop: [admin_nodeInfo, raft_role, net_peerCount, eth_blockNumber]
  register: quorum_report
  changed_when: false

- name: Describe the node
  set_fact:
    quorum_summary: >-
      {{ inventory_hostname }}: {{ quorum_reported.admin_nodeInfo.name }}, {{ quorum_reported.raft_role }},
      peers {{ quorum_reported.net_peerCount | int(base=16) }}, height {{ quorum_reported.eth_blockNumber | int(base=16) }}
  vars:
    quorum_reported: "{{ dict(quorum_report.results | map(attribute='item') | zip(quorum_report.results | map(attribute='json.result'))) }}"

- name: Show the nodes
  debug:
    msg: |-
      {% for node in ansible_play_hosts | map('extract', hostvars) | selectattr('quorum_summary', 'defined') %}
      {{ node.quorum_summary }}
      {% endfor %}
  run_once: true
