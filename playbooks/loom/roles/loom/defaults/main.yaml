# present or absent
loom_state: present

# The binary: a file on the controller, or a URL with its checksum (sha256:HEX or sha256:URL). To upgrade, set a different build.
loom_binary: ""
loom_url: "{{ 'https://private.delegatecall.com/loom/linux/' ~ loom_build ~ '/loom' if loom_build is defined and not loom_binary else '' }}"
loom_checksum: ""
# The version that `loom version` must print, if any.
loom_binary_version: ""

# Restart a validator even if the chain makes no blocks until it is back.
loom_allow_pause: false

# Found a new chain from the nodes' current keys. This is dangerous, and fails while any node has blocks.
loom_replace_genesis: false

# The directory on the controller for backups of the nodes' keys, and the password that encrypts them.
loom_backup_directory: "{{ inventory_dir }}/.loom-keys"
loom_backup_password: ""
# The hosts that get their keys from a backup. Their previous machines must never run again.
loom_restore: []

# The binary's path, the service user and the node directory. `user` and `working_directory` are common names, so they apply only in
# an inventory for loomnetwork/loom-playbooks, which sets `loom_build`.
loom_path: /usr/local/bin/loom
loom_user: "{{ user if loom_shared_home and user is defined else 'loom' }}"
loom_home: "{{ working_directory if loom_build is defined and working_directory is defined else '/var/lib/loom' }}"

# The address and ports that other nodes connect to.
loom_address: "{{ private_ip | default(ansible_host) | default(inventory_hostname) }}"
# Only builds from before February 2019 listen on the query port; 0 leaves it closed.
loom_query_port: 9999
loom_p2p_port: 46656
loom_rpc_port: 46657
loom_proxy_port: 46658

# The option that precedes the peer addresses in `loom run`; empty for old builds (`loom run tcp://…`).
loom_peers_option: --persistent-peers

# LimitNOFILE of the service.
loom_open_files: 500000

# Open these ports in the host's firewall. Only these sources can reach the peer port.
loom_firewall: true
loom_peer_sources: "{{ loom_member_addresses }}"

# Run the nodes as local directories and processes, without root or systemd.
loom_local: false

# Seconds to wait for the nodes to connect to each other, and for a new block.
loom_timeout: 60
