packages: [mariadb-server, postgresql-15, python3-pymysql, python3-psycopg2]
once: |
  sed -i 's/^local .*/local all all trust/' /etc/postgresql/15/main/pg_hba.conf; mkdir /var/lib/postgresql/space; chown postgres: /var/lib/postgresql/space
  systemctl restart postgresql; sleep 1
  psql -U postgres -c "create tablespace space location '/var/lib/postgresql/space'" -c "create role reader" -c "create role writer login" -c "create role staff" -c "create role owner"
before: |
  psql -U postgres -c "drop database if exists shop" -c "revoke staff from reader" -c "revoke all on tablespace space from reader" -c "revoke all on parameter work_mem from reader" -c "create database shop owner owner"
  psql -U postgres shop -c "create table t (id serial)" -c "create view v as select 1" -c "create schema things create table o (a int)" -c "create type mood as enum ('a')" -c "create function add(int, int) returns int language sql return \$1 + \$2" -c "create function add(text) returns int language sql return 1" -c "create procedure run(int) language sql begin atomic select 1; end" -c "create foreign data wrapper far" -c "create server away foreign data wrapper far"
look: |
  psql -U postgres shop -At <<X
  select relname, relacl from pg_class where relacl is not null and relnamespace in (select oid from pg_namespace where nspname !~ '^(pg_|info)') order by 1;
  select proname, proacl from pg_proc where proname in ('add', 'run') and proacl is not null order by pronargs, 1;
  select typname, typacl from pg_type where typname = 'mood'; select nspname, nspacl from pg_namespace where nspname in ('public', 'things') order by 1;
  select datacl from pg_database where datname = 'shop'; select lanacl from pg_language where lanname = 'sql'; select spcacl from pg_tablespace where spcname = 'space';
  select fdwacl from pg_foreign_data_wrapper; select srvacl from pg_foreign_server; select parname, paracl from pg_parameter_acl;
  select roleid::regrole, member::regrole, admin_option from pg_auth_members where roleid::regrole::text !~ '^pg' order by 1, 2;
  select defaclrole::regrole, defaclnamespace::regnamespace, defaclobjtype, defaclacl from pg_default_acl order by 1, 2, 3;
  X
without: [var/lib/postgresql, etc/postgresql, run/postgresql, var/log/postgresql, var/log/mysql, run/mysqld, var/lib/mysql]
cases:
  - {login_db: shop, roles: reader, objs: "t,v", privs: "SELECT,INSERT"}
  - {login_db: shop, role: "reader,writer", obj: ALL_IN_SCHEMA, priv: ALL, schema: things, grant_option: true}
  - {login_db: shop, roles: reader, objs: t, privs: SELECT, grant_option: false, _before: "psql -U postgres shop -c 'grant select on t to reader with grant option'"}
  - {login_db: shop, roles: reader, objs: t, privs: "SELECT,UPDATE", state: absent, _before: "psql -U postgres shop -c 'grant select on t to reader'"}
  - {login_db: shop, roles: "reader,nobody", objs: t, privs: SELECT, fail_on_role: false}
  - {login_db: shop, roles: reader, type: function, objs: "add(int:int)", privs: EXECUTE, schema: public}
  - {login_db: shop, roles: PUBLIC, type: function, objs: ALL_IN_SCHEMA, privs: ALL, state: absent}
  - {login_db: shop, roles: reader, type: group, objs: staff, admin_option: true, _before: "psql -U postgres -c 'grant staff to reader'"}
  - {login_db: shop, roles: reader, type: default_privs, objs: "TABLES,SEQUENCES", privs: ALL, target_roles: owner, schema: things, grant_option: true}
  - {login_db: shop, roles: reader, type: default_privs, objs: TABLES, privs: SELECT, state: absent, _before: "psql -U postgres shop -c 'alter default privileges in schema public grant select on tables to reader'"}
