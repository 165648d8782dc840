# Databases as a non-root user: with that user's privileges, and with a password.
packages: [mariadb-server, postgresql-15, python3-pymysql, python3-psycopg2]
once: |
  mysql -e "create database shop; create user ann identified by 'pw'; grant select on shop.* to ann"
  cd /; runuser -u postgres -- psql -c "create role ann login password 'pw'" -c "create database shop owner ann"
before: |
  echo 'select 1;' >f.sql; chmod 600 f.sql; ln -s f.sql l.sql; ln -s gone dangling.sql
look: |
  mysql -Ne 'show databases; select user, host from mysql.user order by 1, 2'; cd /; runuser -u postgres -- psql -Atc 'select datname from pg_database order by 1' -c "select rolname from pg_roles where rolname !~ '^pg_' order by 1"; ls /srv/m
without: [var/lib/mysql, etc/mysql, run/mysqld, var/log, var/lib/postgresql, etc/postgresql, run/postgresql]
check: false
task: {become: true, become_user: carol}
cases:
  - {_module: community.mysql.mysql_db, name: new}
  - {_module: community.mysql.mysql_db, name: new, login_user: ann, login_password: pw, login_unix_socket: /run/mysqld/mysqld.sock}
  - {_module: community.mysql.mysql_query, query: select 1 as x}
  - {_module: community.mysql.mysql_query, query: select 1 as x, login_user: ann, login_password: pw, login_unix_socket: /run/mysqld/mysqld.sock}
  - {_module: community.mysql.mysql_query, query: create database new, login_user: ann, login_password: pw, login_unix_socket: /run/mysqld/mysqld.sock}
  - {_module: community.mysql.mysql_replication, mode: getreplica}
  - {_module: community.mysql.mysql_user, name: new, password: pw}
  - {_module: community.mysql.mysql_variables, variable: version_comment}
  - {_module: community.mysql.mysql_variables, variable: wait_timeout, login_user: ann, login_password: pw, login_unix_socket: /run/mysqld/mysqld.sock}
  - {_module: community.postgresql.postgresql_db, name: new}
  - {_module: community.postgresql.postgresql_db, name: new, login_user: ann, login_password: pw, login_host: 127.0.0.1}
  - {_module: community.postgresql.postgresql_ext, name: pg_trgm, login_db: shop}
  - {_module: community.postgresql.postgresql_membership, group: pg_monitor, target_roles: ann}
  - {_module: community.postgresql.postgresql_ping}
  - {_module: community.postgresql.postgresql_ping, login_user: ann, login_password: pw, login_host: 127.0.0.1, login_db: shop}
  - {_module: community.postgresql.postgresql_privs, login_db: shop, privs: ALL, type: database, role: ann}
  - {_module: community.postgresql.postgresql_query, login_db: shop, query: select 1 as x}
  - {_module: community.postgresql.postgresql_query, login_db: shop, query: select current_user as x, login_user: ann, login_password: pw, login_host: 127.0.0.1}
  - {_module: community.postgresql.postgresql_schema, name: new, login_db: shop}
  - {_module: community.postgresql.postgresql_schema, name: new, login_db: shop, login_user: ann, login_password: pw, login_host: 127.0.0.1}
  - {_module: community.postgresql.postgresql_user, name: new}
  - {_module: community.mysql.mysql_db, name: shop, login_unix_socket: /run/mysqld/mysqld.sock, state: dump, target: /srv/m/l.sql, _task: {}, _look: "stat -c '%N %a %U' *; grep -c MariaDB f.sql"}
  - {_module: community.mysql.mysql_db, name: shop, login_unix_socket: /run/mysqld/mysqld.sock, state: dump, target: /srv/m/dangling.sql, _task: {}, _look: "stat -c '%N %a %U' *"}
  - {_module: community.mysql.mysql_db, name: shop, login_unix_socket: /run/mysqld/mysqld.sock, state: import, target: /srv/m/l.sql, _task: {}}
