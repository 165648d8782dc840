# present or absent; on one host alone, `absent` takes that node out of the cluster.
quorum_state: present

# GoQuorum's programs: files of this machine.
quorum_binary: ""
quorum_bootnode_binary: ""

# Where they go, whom a node runs as, where it lives.
quorum_path: /usr/local/bin/geth
quorum_bootnode_path: /usr/local/bin/bootnode
quorum_user: quorum
quorum_home: /var/lib/quorum

# Where other nodes reach this one.
quorum_address: "{{ private_ip | default(ansible_host) | default(inventory_hostname) }}"
quorum_p2p_port: 21000
quorum_raft_port: 50400

# JSON-RPC can change the cluster: it listens to the host alone unless told otherwise.
quorum_rpc_address: 127.0.0.1
quorum_rpc_port: 22000

# The chain. They are its genesis: a living chain keeps those that it began with.
quorum_network_id: 10
quorum_gas_limit: "0xE0000000"
quorum_alloc: {}

# PRIVATE_CONFIG: the socket or configuration file of a private transaction manager, or `ignore` to run without one.
quorum_private_config: ignore

# Milliseconds between blocks while there are transactions.
quorum_block_time: 50

# How many nodes must have registered before a new cluster starts.
quorum_expected: "{{ quorum_nodes | length }}"

# A node that joins learns first, and votes when it has the chain. Needs Quorum 2.4 or later.
quorum_learner_first: true

# Open the node's ports in the host's firewall.
quorum_firewall: true

# A catalog as Consul has it, e.g. http://127.0.0.1:8500, and the service's name there.
quorum_catalog: ""
quorum_service: quorum

# A file with the nodes as a load balancer's backends, on every host of the group: its path, and `haproxy` or `nginx`.
quorum_backends: ""
quorum_balancer: haproxy

# How many seconds nodes may take to find together.
quorum_timeout: 60

# Leave the restart of a node that is in service to restart.yaml. site.yaml sets this, and runs that file on one host at a time.
quorum_restart_later: false
