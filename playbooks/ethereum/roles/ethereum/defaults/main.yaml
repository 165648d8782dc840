# present or absent
ethereum_state: present

# The client archive on the controller (README.md explains how to build it), and its installation directory.
ethereum_client: ""
ethereum_path: /opt/ethereum

# The distribution package for Node.js 18.18 or later; empty if already installed. RHEL 9 needs a module stream, as its default is older.
ethereum_nodejs: "{{ '@nodejs:22' if ansible_facts.os_family == 'RedHat' and ansible_facts.distribution_major_version == '9' else 'nodejs' }}"

ethereum_user: ethereum
ethereum_home: /var/lib/ethereum

# The address and ports that other nodes connect to.
ethereum_address: "{{ private_ip | default(ansible_host) | default(inventory_hostname) }}"
ethereum_p2p_port: 30303

# By default, JSON-RPC listens on loopback only.
ethereum_rpc_address: 127.0.0.1
ethereum_rpc_port: 8545

# Whether the node is a block signer. Applies only when the chain is created; nodes that join later only follow the chain.
ethereum_signer: true

# The private key of the node's account (64 hex digits, from a vault); generated on the host if empty. A node that loses it cannot seal.
ethereum_account: ""

# Genesis settings. An existing chain keeps the values that it was created with.
ethereum_chain_id: 15470
ethereum_period: 2
ethereum_gas_limit: "0x1c9c380"
# To correct them before any node has started, set this for one apply.
ethereum_replace_genesis: false
# The initial balance of each node's account in wei, and the balances of other accounts: {"0x…": {balance: "0x…"}}.
ethereum_balance: "0x56bc75e2d63100000"
ethereum_alloc: {}

# Open the node's ports in the host's firewall. Only these sources can reach the peer port.
ethereum_firewall: true
ethereum_peer_sources: "{{ ethereum_member_addresses }}"

# Seconds to wait for the nodes to connect to each other.
ethereum_timeout: 300

# Leave the update of a node that is in service to restart.yaml. site.yaml sets this, and runs that file on one host at a time.
ethereum_restart_later: false
