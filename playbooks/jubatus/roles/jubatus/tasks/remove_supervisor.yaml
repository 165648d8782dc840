- name: Remove the supervisor's unit
  systemd_unit:
    name: jubavisor
    state: absent
  register: jubatus_removed_supervisor

- name: Close the supervisor's port
  firewall:
    ports: ["{{ jubatus_visor_port }}"]
    state: absent
  when:
    - jubatus_removed_supervisor is changed and jubatus_firewall | bool
    - jubatus_visor_port | int not in jubatus_all_ports | map('int')

- name: Remove the supervisor's registration
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ jubatus_substitute }}"
    state: absent
  when: jubatus_removed_supervisor is changed and jubatus_zookeeper | length > 0
