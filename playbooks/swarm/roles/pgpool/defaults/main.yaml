pgpool_package: "{{ cluster_system.pgpool }}"

# The ports for administration and for communication between Pgpool instances.
pgpool_pcp_port: 9898
pgpool_watchdog_port: 9000
pgpool_heartbeat_port: 9694

# Networks that may connect, in addition to the cluster's own hosts and containers.
pgpool_clients: []

# A virtual IP address that always points to a running Pgpool, its prefix length and its network interface.
pgpool_virtual_ip: ""
pgpool_virtual_length: 24
pgpool_interface: eth0

# Seconds between health checks, and the number of retries, one second apart, before a server is marked as down.
pgpool_health_period: 5
pgpool_health_retries: 10
