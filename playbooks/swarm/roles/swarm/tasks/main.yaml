- name: Install Docker Engine
  package:
    name: "{{ swarm_package }}"
    state: present
  when: swarm_package | length > 0

- name: Run Docker Engine
  service:
    name: docker
    state: started
    enabled: true

- name: Open the swarm's ports
  firewall:
    ports: "{{ swarm_ports }}"
    sources: "{{ cluster_addresses.values() | list }}"
  when: cluster_firewall | bool

- name: Make the network by which containers reach their host
  docker_network:
    name: docker_gwbridge
    driver_options:
      com.docker.network.bridge.name: docker_gwbridge
      com.docker.network.bridge.enable_icc: "false"
      com.docker.network.bridge.enable_ip_masquerade: "true"
    ipam_config:
      - subnet: "{{ swarm_bridge }}"
        gateway: "{{ swarm_gateway }}"
  when: not swarm_seen.stat.exists

- name: Start the swarm
  docker_swarm:
    state: present
    advertise_addr: "{{ cluster_address }}:{{ swarm_port }}"
    listen_addr: 0.0.0.0:{{ swarm_port }}
    data_path_port: "{{ swarm_data_path_port }}"
  register: swarm_made
  when: inventory_hostname == swarm_first

- name: Remove the stale nodes of lost hosts
  include_tasks: forget.yaml
  when: inventory_hostname == swarm_first and swarm_lost | length > 0

- name: Join the swarm
  docker_swarm:
    state: join
    advertise_addr: "{{ cluster_address }}:{{ swarm_port }}"
    listen_addr: 0.0.0.0:{{ swarm_port }}
    join_token: "{{ hostvars[swarm_first].swarm_made.swarm_facts.JoinTokens['Manager' if cluster_keeps else 'Worker'] }}"
    remote_addrs: ["{{ cluster_addresses[swarm_first] }}:{{ swarm_port }}"]
  throttle: 1
  when:
    - inventory_hostname != swarm_first
    # The token comes from swarm_first, which has none while it is cut off from the other managers. A host that is already in the
    # swarm does not need it.
    - hostvars[swarm_first].swarm_made.swarm_facts.JoinTokens is defined or not swarm_seen.stat.exists
