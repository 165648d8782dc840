- name: Make the role of standbys
  postgresql_user:
    name: replicator
    password: "{{ postgres_replication_password }}"
    role_attr_flags: REPLICATION,LOGIN
  become: true
  become_user: postgres

- name: Make the role by which Pgpool looks after the servers
  postgresql_user:
    name: pgpool
    password: "{{ postgres_pool_password }}"
  become: true
  become_user: postgres

- name: Let it see how far standbys are
  postgresql_privs:
    login_db: postgres
    type: group
    objs: pg_monitor
    roles: pgpool
  become: true
  become_user: postgres

- name: Let it make a standby take writes
  postgresql_privs:
    login_db: postgres
    type: function
    schema: pg_catalog
    objs: pg_promote(boolean:integer)
    privs: EXECUTE
    roles: pgpool
  become: true
  become_user: postgres

- name: Make the application's role
  postgresql_user:
    name: "{{ postgres_user }}"
    password: "{{ postgres_password }}"
    role_attr_flags: "{{ postgres_user_attributes or omit }}"
  become: true
  become_user: postgres

- name: Make the application's database
  postgresql_db:
    name: "{{ postgres_database }}"
    owner: "{{ postgres_user }}"
    encoding: UTF8
    template: template0
  become: true
  become_user: postgres

- name: Create the database's extensions
  postgresql_ext:
    name: "{{ item }}"
    login_db: "{{ postgres_database }}"
  loop: "{{ postgres_extensions }}"
  become: true
  become_user: postgres
