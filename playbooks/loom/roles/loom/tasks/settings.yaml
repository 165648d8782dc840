- name: Install the program
  import_tasks: program.yaml

# Tendermint's default is 46656 or 26656, depending on the build.
- name: Set the port for peers
  ini_file:
    path: "{{ loom_home }}/chaindata/config/config.toml"
    section: p2p
    option: laddr
    value: '"tcp://0.0.0.0:{{ loom_p2p_port }}"'
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
    mode: "0644"
  register: loom_peer_port
