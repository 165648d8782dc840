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
  when: not loom_local | bool and not loom_allow_pause | bool and not loom_network_changed and loom_is_last_needed

- name: Check that the chain survives the restart
  assert:
    that: loom_risky_restart is not changed
    fail_msg: >-
      {{ inventory_hostname }} needs a restart, which would halt the chain because another node is down or disconnected. Repair that
      node first, with `--limit`. To accept a pause during each restart, add `-e loom_allow_pause=true`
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

# A validator does not vote while it fetches blocks, so the next one must not stop yet.
- name: Wait until the validator has caught up
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/status
  register: loom_sync
  until: not loom_sync.json.result.sync_info.catching_up | default(false) and loom_sync.status == 200
  retries: "{{ loom_timeout }}"
  delay: 1
  when: not loom_network_changed and loom_before.json.result.peers | default([]) | length > 0 and loom_node.validator in loom_validators
