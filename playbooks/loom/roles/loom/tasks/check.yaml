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
