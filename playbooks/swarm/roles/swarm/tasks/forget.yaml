- name: List the swarm's nodes
  docker_node_info:
  register: swarm_nodes

- name: Demote lost managers
  docker_node:
    hostname: "{{ item.ID }}"
    role: worker
  # Docker rejects the update if the swarm changes the node's status at the same moment.
  retries: 3
  delay: 1
  loop: "{{ swarm_ghosts }}"
  loop_control:
    label: "{{ item.Status.Addr }}"

- name: Remove lost nodes from the swarm
  docker_swarm:
    state: remove
    node_id: "{{ item.ID }}"
    force: true
  loop: "{{ swarm_ghosts }}"
  loop_control:
    label: "{{ item.Status.Addr }}"
