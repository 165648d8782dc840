# present or absent. To remove one node from the cluster, set `absent` for that host only.
quorum_state: present

# The GoQuorum binaries on the controller.
quorum_binary: ""
quorum_bootnode_binary: ""

# The binaries' installation paths, the service user and the node directory.
quorum_path: /usr/local/bin/geth
quorum_bootnode_path: /usr/local/bin/bootnode
quorum_user: quorum
quorum_home: /var/lib/quorum

# The address and ports that other nodes connect to. They cannot change while the node is a member.
quorum_address: "{{ private_ip | default(ansible_host) | default(inventory_hostname) }}"
quorum_p2p_port: 21000
quorum_raft_port: 50400

# JSON-RPC can modify the cluster, so by default it listens on loopback only.
quorum_rpc_address: 127.0.0.1
quorum_rpc_port: 22000

# Genesis settings. They cannot change once the chain exists.
# To correct them before any node has started, set `quorum_replace_genesis` for one apply.
quorum_replace_genesis: false
quorum_network_id: 10
quorum_gas_limit: "0xE0000000"
quorum_alloc: {}

# PRIVATE_CONFIG: the socket or configuration file of a private transaction manager, or `ignore` to run without one.
quorum_private_config: ignore

# Milliseconds between blocks while there are transactions.
quorum_block_time: 50

# Extra arguments for geth, e.g. [--nat, none].
quorum_options: []

# How many nodes must have registered before a new cluster starts.
quorum_expected: "{{ quorum_nodes | length }}"

# A new node joins as a learner, and becomes a voter once it has synced the chain. Needs Quorum 2.4 or later.
quorum_learner_first: true

# Open the node's ports in the host's firewall. Only these sources can reach the peer and Raft ports.
quorum_firewall: true
quorum_peer_sources: "{{ groups['quorum'] | map('extract', hostvars, ['quorum_node', 'address']) | list }}"

# The URL of a Consul-compatible catalog, e.g. http://127.0.0.1:8500, and the service name to register.
quorum_catalog: ""
quorum_service: quorum

# A file on every host of the group that lists the nodes as load balancer backends: its path and format (`haproxy` or `nginx`).
quorum_backends: ""
quorum_balancer: haproxy

# Seconds to wait for the nodes to connect to each other.
quorum_timeout: 60

# Leave the update of a node that is in service to restart.yaml. site.yaml sets this, and runs that file on one host at a time.
quorum_restart_later: false
