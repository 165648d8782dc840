- name: Install PostgreSQL
  package:
    name: "{{ postgres_packages }}"
    state: present

- name: Initialize PostgreSQL on RHEL-family hosts
  include_tasks: initialize.yaml
  when: ansible_facts.os_family == 'RedHat'

- name: Open PostgreSQL's port
  firewall:
    ports: "{{ postgres_port }}/tcp"
    sources: "{{ cluster_addresses.values() | list }}"
  when: cluster_firewall | bool

- name: Write the replication password file
  copy:
    content: "*:*:*:replicator:{{ postgres_replication_password }}\n"
    dest: "{{ postgres_etc }}/replication.pass"
    owner: postgres
    group: postgres
    mode: "0600"

- name: Write the client authentication rules
  template:
    src: cluster_hba.conf.j2
    dest: "{{ postgres_etc }}/cluster_hba.conf"
    owner: postgres
    group: postgres
    mode: "0640"
  notify: Reload PostgreSQL

- name: Write the replication settings
  template:
    src: replication.conf.j2
    dest: "{{ postgres_etc }}/conf.d/replication.conf"
    owner: postgres
    group: postgres
    mode: "0644"
  notify: Reload PostgreSQL

- name: Follow the primary
  import_tasks: follow.yaml
  when: inventory_hostname != postgres_primary and postgres_standby.stat.exists

- name: Configure the servers one at a time
  include_tasks: configure.yaml
  loop: "{{ postgres_turns }}"
  loop_control:
    loop_var: postgres_turn

- name: Create the roles and the database
  include_tasks: fill.yaml
  when: inventory_hostname == postgres_primary

- name: Clone the primary
  include_tasks: clone.yaml
  when: inventory_hostname != postgres_primary and not postgres_standby.stat.exists

- name: Run the standbys
  service:
    name: "{{ postgres_unit }}"
    state: started
    enabled: "{{ cluster_system.postgres_enabled | default(omit) }}"
  when: inventory_hostname != postgres_primary

- name: Wait until the standbys are streaming
  postgresql_query:
    login_port: "{{ postgres_port }}"
    query: SELECT status FROM pg_stat_wal_receiver
  become: true
  become_user: postgres
  register: postgres_follows
  until: postgres_follows.query_result | default([], true) | selectattr('status', 'equalto', 'streaming') | list | length > 0
  retries: "{{ cluster_timeout }}"
  delay: 1
  when: inventory_hostname != postgres_primary
