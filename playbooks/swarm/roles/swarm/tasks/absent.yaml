- name: Check whether the host is in a swarm
  stat:
    path: "{{ swarm_data }}/swarm/docker-state.json"
  register: swarm_found

- name: Leave the swarm
  docker_swarm:
    state: absent
    force: true
  when: swarm_found.stat.exists

- name: Record that the host has left
  set_fact:
    swarm_seen: {stat: {exists: false}}

- name: Close the ports
  firewall:
    ports: "{{ swarm_ports }}"
    sources: "{{ cluster_addresses.values() | list }}"
    state: absent
  when: cluster_firewall | bool

- name: Stop filtering the ports of the swarm
  firewall:
    ports: "{{ swarm_ports }}"
    state: absent
  when: cluster_firewall | bool

- name: Remove Docker Engine
  package:
    name: "{{ swarm_package }}"
    state: absent
    purge: "{{ cluster_system.purge | default(omit) }}"
  when: swarm_package | length > 0

- name: Remove the configuration
  file:
    path: /etc/docker
    state: absent
  when: swarm_package | length > 0
