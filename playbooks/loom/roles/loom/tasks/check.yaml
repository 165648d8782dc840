- name: Check that the node listens
  wait_for:
    port: "{{ item }}"
    timeout: "{{ loom_timeout }}"
  loop: "{{ loom_common_ports }}"

- name: Wait until all peers are connected
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/net_info
  register: loom_net
  until: loom_net.json.result.peers | default([]) | length == loom_others | length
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
