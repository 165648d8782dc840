- name: Create the replication role
  postgresql_user:
    login_port: "{{ postgres_port }}"
    connect_params: "{{ postgres_without_standbys }}"
    name: replicator
    password: "{{ postgres_replication_password }}"
    role_attr_flags: REPLICATION,LOGIN
  become: true
  become_user: postgres

- name: Create Pgpool's role
  postgresql_user:
    login_port: "{{ postgres_port }}"
    connect_params: "{{ postgres_without_standbys }}"
    name: pgpool
    password: "{{ postgres_pool_password }}"
  become: true
  become_user: postgres

- name: Allow Pgpool to monitor replication lag
  postgresql_privs:
    login_port: "{{ postgres_port }}"
    connect_params: "{{ postgres_without_standbys }}"
    login_db: postgres
    type: group
    objs: pg_monitor
    roles: pgpool
  become: true
  become_user: postgres

- name: Allow Pgpool to promote a standby
  postgresql_privs:
    login_port: "{{ postgres_port }}"
    connect_params: "{{ postgres_without_standbys }}"
    login_db: postgres
    type: function
    schema: pg_catalog
    objs: pg_promote(boolean:integer)
    privs: EXECUTE
    roles: pgpool
  become: true
  become_user: postgres

- name: Allow Pgpool to reload a standby's settings
  postgresql_privs:
    login_port: "{{ postgres_port }}"
    connect_params: "{{ postgres_without_standbys }}"
    login_db: postgres
    type: function
    schema: pg_catalog
    objs: pg_reload_conf()
    privs: EXECUTE
    roles: pgpool
  become: true
  become_user: postgres

- name: Allow Pgpool to point a standby at a new primary
  postgresql_privs:
    login_port: "{{ postgres_port }}"
    connect_params: "{{ postgres_without_standbys }}"
    login_db: postgres
    type: parameter
    objs: primary_conninfo
    privs: ALL
    roles: pgpool
  become: true
  become_user: postgres

- name: Create the application's role
  postgresql_user:
    login_port: "{{ postgres_port }}"
    connect_params: "{{ postgres_without_standbys }}"
    name: "{{ postgres_user }}"
    password: "{{ postgres_password }}"
    role_attr_flags: "{{ postgres_user_attributes or omit }}"
  become: true
  become_user: postgres

- name: Create the application's database
  postgresql_db:
    login_port: "{{ postgres_port }}"
    connect_params: "{{ postgres_without_standbys }}"
    name: "{{ postgres_database }}"
    owner: "{{ postgres_user }}"
    encoding: UTF8
    template: template0
  become: true
  become_user: postgres

- name: Create the database's extensions
  postgresql_ext:
    login_port: "{{ postgres_port }}"
    connect_params: "{{ postgres_without_standbys }}"
    name: "{{ item }}"
    login_db: "{{ postgres_database }}"
  loop: "{{ postgres_extensions }}"
  become: true
  become_user: postgres
