- name: Count the node's peers
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/net_info
  register: loom_before
  check_mode: false
  changed_when: false
  failed_when: false

- name: Check whether a node that the chain depends on needs a restart
  systemd_unit: &unit
    name: loom
    unit:
      Description: Loom node
      Wants: network-online.target
      After: network-online.target
    service:
      User: "{{ loom_user }}"
      WorkingDirectory: "{{ loom_home }}"
      ExecStart: "{{ loom_path | quote }} {{ loom_run }}"
      Restart: always
      RestartSec: 2
      LimitNOFILE: "{{ loom_open_files }}"
    install:
      WantedBy: multi-user.target
    watch:
      - "{{ loom_home }}/loom.yml"
      - "{{ loom_home }}/genesis.json"
      - "{{ loom_home }}/chaindata/config/genesis.json"
      - "{{ loom_home }}/chaindata/config/config.toml"
  check_mode: true
  register: loom_risky_restart
  when: not loom_local | bool and not loom_network_changed and loom_is_last_needed

- name: Check that the chain survives the restart
  assert:
    that: loom_risky_restart is not changed
    fail_msg: >-
      {{ inventory_hostname }} needs a restart, which would halt the chain because another node is down or disconnected. Repair that
      node first, with `--limit`. To accept the halt, stop the service on {{ inventory_hostname }} and apply again
    quiet: true

- name: Run the node under systemd
  systemd_unit: *unit
  when: not loom_local | bool

- name: Run the node as a process
  include_tasks: process.yaml
  when: loom_local | bool

- name: Wait until the node listens
  wait_for:
    port: "{{ item }}"
    timeout: "{{ loom_timeout }}"
  loop: "{{ loom_common_ports }}"

# A node with a changed genesis or port may have no peers until the other nodes have restarted too.
- name: Wait until the node has reconnected to its peers
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/net_info
  register: loom_after
  until: loom_after.json.result.peers | default([]) | length >= loom_before.json.result.peers | default([]) | length
  retries: "{{ loom_timeout }}"
  delay: 1
  when: not loom_network_changed
