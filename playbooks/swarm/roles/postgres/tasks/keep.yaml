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

- name: Fence former primaries
  import_tasks: fence.yaml

# This precedes server.conf, because the next run takes a server with that file and without standby.signal for a primary.
- name: Check that there is a primary to copy
  assert:
    that: postgres_primary in ansible_play_hosts or hostvars[postgres_primary].postgres_seat.writes
    fail_msg: the primary {{ postgres_primary }} failed before PostgreSQL was started there. Fix the failure and apply again
    quiet: true
  when: inventory_hostname != postgres_primary and not postgres_standby.stat.exists

- name: Write the server's settings
  template:
    src: server.conf.j2
    dest: "{{ postgres_etc }}/conf.d/server.conf"
    owner: postgres
    group: postgres
    mode: "0644"
  notify: Restart PostgreSQL

- name: Use the new settings
  meta: flush_handlers

- name: Run the server that takes writes
  service:
    name: "{{ postgres_unit }}"
    state: started
    enabled: "{{ cluster_system.postgres_enabled | default(omit) }}"
  when: inventory_hostname == postgres_primary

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
