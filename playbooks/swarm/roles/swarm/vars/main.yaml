swarm_ports: ["{{ swarm_port }}/tcp", 7946/tcp, 7946/udp, "{{ swarm_data_path_port }}/udp"]
# Hosts that the swarm may still list from before they lost all their data.
swarm_lost: >-
  {{ groups['swarm'] | reject('in', cluster_missing) | map('extract', hostvars) | selectattr('swarm_seen.stat', 'defined')
     | rejectattr('swarm_seen.stat.exists') | map(attribute='inventory_hostname') | list if hostvars[swarm_first].swarm_seen.stat.exists else [] }}
swarm_ghosts: "{{ swarm_nodes.nodes | selectattr('Status.Addr', 'in', swarm_lost | map('extract', cluster_addresses) | list) | list }}"
