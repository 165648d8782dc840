- name: Check that the node listens
  wait_for:
    port: "{{ item }}"
    timeout: "{{ loom_timeout }}"
  loop: "{{ loom_common_ports }}"

- name: Read the running node's ID
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/status
  register: loom_running

# Nodes outside the run may be lost, so only those in it are required.
- name: Wait until all peers are connected
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/net_info
  register: loom_net
  until: >-
    loom_others | intersect(ansible_play_hosts) | map('extract', hostvars) | selectattr('loom_running', 'defined')
    | map(attribute='loom_running.json.result.node_info.id')
    | difference(loom_net.json.result.peers | default([]) | map(attribute='node_info.id') | list) | length == 0
  retries: "{{ loom_timeout }}"
  delay: 1

- name: Read the height of the chain
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/status
  register: loom_first_status

# Connected nodes make no blocks unless they have more than two thirds of the validators. Loom makes empty blocks by default.
- name: Wait until the chain has a new block
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/status
  register: loom_status
  until: >-
    loom_status.json.result.sync_info.latest_block_height | default(0) | int
    > loom_first_status.json.result.sync_info.latest_block_height | int
  retries: "{{ loom_timeout }}"
  delay: 1

- name: Describe the node
  set_fact:
    loom_summary: >-
      {{ inventory_hostname }}: {{ loom_address }}:{{ loom_rpc_port }}, version {{ loom_status.json.result.node_info.version }},
      {{ 'validator' if loom_status.json.result.validator_info.voting_power | int else 'non-validator' }},
      peers {{ loom_net.json.result.peers | default([], true) | length }}, height {{ loom_status.json.result.sync_info.latest_block_height }}

- name: Show the nodes
  debug:
    msg: |-
      {% for host in ansible_play_hosts_all %}
      {{ hostvars[host].loom_summary | default(host ~ ': has not passed the check') }}
      {% endfor %}
  run_once: true

- name: Show the next steps
  debug:
    msg: "{{ loom_next_steps }}"
  run_once: true
  when: loom_next_steps is defined
