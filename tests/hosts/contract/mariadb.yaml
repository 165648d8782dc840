# MariaDB accounts, databases and settings.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create a database
      mysql_db: {name: shop, login_unix_socket: /run/mysqld/mysqld.sock}
    - name: Create a user
      mysql_user: {name: app, password: example-password, priv: 'shop.*:ALL', login_unix_socket: /run/mysqld/mysqld.sock}
    - name: Set a variable
      mysql_variables: {variable: max_connections, value: '200', login_unix_socket: /run/mysqld/mysqld.sock}
    - name: Insert a row
      mysql_query: {login_db: logs, query: INSERT INTO visits VALUES (1), login_unix_socket: /run/mysqld/mysqld.sock}
      tags: [not_idempotent]
    - name: Set the replication primary
      mysql_replication: {mode: changeprimary, primary_host: 127.0.0.1, primary_user: replica, login_unix_socket: /run/mysqld/mysqld.sock}
