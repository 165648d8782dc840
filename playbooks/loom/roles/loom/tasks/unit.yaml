- name: Run the node under systemd
  systemd_unit:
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
  register: loom_unit
