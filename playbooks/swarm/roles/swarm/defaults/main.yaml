# The Docker Engine package; empty if already installed.
swarm_package: "{{ cluster_system.docker }}"

# The ports for overlay network traffic and for the managers.
swarm_data_path_port: 4789
swarm_port: 2377

# Docker Engine's data directory.
swarm_data: /var/lib/docker
