- name: Record that this host is leaving
  set_fact:
    jubatus_leaves: true

- name: Remove the units
  systemd_unit:
    name: "{{ item }}"
    state: absent
  loop: "{{ jubatus_ports | map('regex_replace', '^', jubatus_server ~ '-' ~ jubatus_name ~ '-') | list + [jubatus_server ~ '_proxy'] }}"

- name: Find the members' addresses
  include_role:
    name: ensemble
    tasks_from: sources
  when: jubatus_firewall | bool

- name: Remove the supervisor
  import_tasks: remove_supervisor.yaml

- name: Remove the members' access to the ports
  firewall:
    ports: "{{ item.ports }}"
    sources: "{{ item.sources }}"
    state: absent
  loop: "{{ jubatus_openings }}"
  loop_control:
    label: "{{ item.ports | join(', ') }}"
  when: jubatus_firewall | bool

- name: Stop filtering the ports
  firewall:
    ports: "{{ jubatus_all_ports }}"
    state: absent
  when: jubatus_firewall | bool

- name: Remove the cluster from ZooKeeper if no host remains
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ item }}"
    state: absent
    recursive: true
  loop: ["{{ jubatus_configuration }}", "{{ jubatus_actors }}"]
  run_once: true
  when: >-
    jubatus_zookeeper | length > 0
    and groups['jubatus'] | map('extract', hostvars) | selectattr('jubatus_leaves', 'defined') | list | length == groups['jubatus'] | length

- name: Remove the models and the programs
  file:
    path: "{{ item }}"
    state: absent
  loop: "{{ [jubatus_home] + ((jubatus_installed + [jubatus_path ~ '/jubavisor']) | unique if jubatus_programs | length > 0 else []) }}"

- name: Remove the user
  user:
    name: "{{ jubatus_user }}"
    state: absent
