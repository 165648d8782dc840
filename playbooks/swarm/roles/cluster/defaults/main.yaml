# present or absent: for one host, or for all
cluster_state: present

# The address that other hosts connect to.
cluster_address: "{{ private_ip | default(ansible_host) | default(inventory_hostname) }}"

# The hosts with persistent state: swarm managers, file replicas and database servers. Use an odd number;
# the remaining hosts run containers.
cluster_keepers: "{{ groups['swarm'][:3] }}"

# The secret from which the components' internal passwords are derived.
cluster_secret: "{{ undef(hint='set cluster_secret to a long random string, encrypted by `engine vault encrypt-string`') }}"

# Open the ports, and restrict the internal ones to the cluster's hosts, even if no firewall runs.
cluster_firewall: true

# Package repositories for RHEL-family systems, as `yum_repository` arguments; [] if they are already configured.
cluster_repositories: "{{ cluster_system.repositories }}"

# Configure SELinux for the components, if it is enabled.
cluster_selinux: "{{ ansible_facts.os_family == 'RedHat' and ansible_facts.selinux.status == 'enabled' }}"

# Seconds to wait for the components to connect to each other.
cluster_timeout: 120

# Settings shared by several components.

# The network through which containers reach their host, and the host's address on it.
swarm_bridge: 172.30.0.0/20
swarm_gateway: 172.30.0.1

# The mount point of the shared files on every host.
gluster_mount: /mnt/shared

# PostgreSQL's version: 15 or later. It cannot change after the first apply.
postgres_version: 15

# The application's database, its owner, and the servers' port.
postgres_database: app
postgres_user: app
postgres_password: "{{ (cluster_secret ~ ' application') | hash('sha256') }}"
postgres_port: 5432

# The port for database clients, on every host.
pgpool_port: 9999

# The maximum number of concurrent clients of each host's Pgpool. The default fits into PostgreSQL's limit.
pgpool_connections: "{{ [100, cluster_connection_share | int] | min }}"

# Extra settings for postgresql.conf and pgpool.conf.
postgres_settings: {}
pgpool_settings: {}
