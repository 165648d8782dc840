# PostgreSQL roles, databases and privileges.
- hosts: all
  gather_facts: false
  become: true
  become_user: postgres
  tasks:
    - name: Ping the server
      postgresql_ping:
    - name: Create a user
      postgresql_user: {name: app, password: example-password}
    - name: Create a group role
      postgresql_user: {name: readers, role_attr_flags: NOLOGIN}
    - name: Add the user to the group
      postgresql_membership: {groups: [readers], target_roles: [app]}
    - name: Create a database
      postgresql_db: {name: shop, owner: app}
    - name: Create a schema
      postgresql_schema: {name: sales, login_db: shop, owner: app}
    - name: Add an extension
      postgresql_ext: {name: pg_trgm, login_db: shop}
    - name: Grant a privilege
      postgresql_privs: {login_db: postgres, roles: readers, privs: SELECT, objs: visits}
    - name: Insert a row
      postgresql_query: {login_db: postgres, query: INSERT INTO visits VALUES (1)}
      tags: [not_idempotent]
