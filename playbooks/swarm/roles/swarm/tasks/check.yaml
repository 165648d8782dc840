- name: List the swarm's nodes
  docker_node_info:
  register: swarm_nodes
  until: swarm_nodes.nodes | selectattr('Status.State', 'equalto', 'ready') | list | length == cluster_hosts | length
  retries: "{{ cluster_timeout }}"
  delay: 1
  when: cluster_keeps

- name: Check that all managers are reachable
  assert:
    that: swarm_nodes.nodes | selectattr('ManagerStatus.Reachability', 'defined') | selectattr('ManagerStatus.Reachability', 'equalto', 'reachable')
      | list | length == cluster_keepers | length
    fail_msg: a manager cannot be reached
    quiet: true
  when: cluster_keeps

- name: Read Docker's status
  docker_host_info:
  register: swarm_daemon
