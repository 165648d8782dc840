- name: Create the server's configuration directory
  file:
    path: "{{ postgres_etc }}/conf.d"
    state: directory
    owner: postgres
    group: postgres
    mode: "0755"

- name: Install what tells SELinux about ports
  package:
    name: policycoreutils-python-utils
    state: present
  when: cluster_selinux | bool

- name: Let SELinux give the server its port
  seport:
    ports: "{{ postgres_port }}"
    proto: tcp
    setype: postgresql_port_t
  when: cluster_selinux | bool

- name: Make the first data
  command: "{{ cluster_system.postgres_programs }}/postgresql-{{ postgres_version }}-setup initdb"
  args:
    creates: "{{ postgres_data }}/PG_VERSION"
  when: inventory_hostname == postgres_primary

# Standbys get this line with the data.
- name: Let the server read these settings
  lineinfile:
    path: "{{ postgres_data }}/postgresql.conf"
    line: include_dir = '{{ postgres_etc }}/conf.d'
  notify: Restart PostgreSQL
  when: inventory_hostname == postgres_primary
