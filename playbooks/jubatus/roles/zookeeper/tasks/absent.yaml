- name: Remove the unit
  systemd_unit:
    name: zookeeper
    state: absent

- name: Find the members' addresses
  include_role:
    name: ensemble
    tasks_from: sources
  when: zookeeper_firewall | bool

- name: Remove the members' access to the ports
  firewall:
    ports: "{{ item.ports }}"
    sources: "{{ item.sources }}"
    state: absent
  loop: "{{ zookeeper_openings }}"
  loop_control:
    label: "{{ item.ports | join(', ') }}"
  when: zookeeper_firewall | bool

- name: Stop filtering the ports
  firewall:
    ports: "{{ zookeeper_ports }}"
    state: absent
  when: zookeeper_firewall | bool

- name: Remove the package and its settings
  package:
    name: "{{ zookeeper_package }}"
    state: absent
    purge: "{{ true if ansible_facts.pkg_mgr == 'apt' else omit }}"
  when: zookeeper_archive | length == 0

# Java stays installed, because other software may use it.
- name: Remove the upstream release and its user
  include_tasks: removed.yaml
  when: zookeeper_archive | length > 0

- name: Remove the data and the remaining configuration
  file:
    path: "{{ item }}"
    state: absent
  loop: ["{{ zookeeper_data }}", /var/lib/zookeeper, /etc/zookeeper]
