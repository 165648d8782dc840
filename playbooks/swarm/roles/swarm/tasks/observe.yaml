- name: Check whether the host is in a swarm
  stat:
    path: "{{ swarm_data }}/swarm/docker-state.json"
  register: swarm_seen
