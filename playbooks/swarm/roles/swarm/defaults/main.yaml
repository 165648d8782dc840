# The Docker Engine package; empty if already installed.
swarm_package: "{{ cluster_system.docker }}"

# The ports for overlay network traffic and for the managers.
swarm_data_path_port: 4789
swarm_port: 2377

# Where Docker Engine keeps its data. Set it if daemon.json has a `data-root`.
swarm_data: /var/lib/docker
