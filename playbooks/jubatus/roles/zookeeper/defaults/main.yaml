# present or absent
zookeeper_state: present

# The distribution package: ZooKeeper, or the Java runtime that it needs.
zookeeper_package: "{{ zookeeper_system.package }}"

# If the distribution has no ZooKeeper package: the upstream release archive, as a URL or a file on the controller.
zookeeper_archive: "{{ zookeeper_system.archive }}"

# The server ID. It must not change, so set it explicitly if you remove hosts from the middle of the group.
zookeeper_id: "{{ groups['zookeeper'].index(inventory_hostname) + 1 }}"

# The address and ports that other servers and clients connect to.
zookeeper_address: "{{ private_ip | default(ansible_host) | default(inventory_hostname) }}"
zookeeper_client_port: 2181
zookeeper_peer_port: 2888
zookeeper_election_port: 3888

# The port of the HTTP status service, which is reachable only from the host itself.
zookeeper_admin_port: 8080

# The data directory.
zookeeper_data: /var/lib/zookeeper/data

# The tick length in milliseconds, and the limits in ticks for a server to join and to lag behind.
zookeeper_tick: 2000
zookeeper_init_limit: 10
zookeeper_sync_limit: 5

# The maximum Java heap size.
zookeeper_heap: 256m

# Restrict the server's ports to the cluster's hosts, even if no firewall runs.
zookeeper_firewall: true
# Other addresses and networks that may connect to the client port. A client can read and change all data.
zookeeper_clients: []

# Seconds to wait for the servers to elect a leader.
zookeeper_timeout: 60
