- name: MariaDB for an application
  hosts: all
  become: true
  tasks:
    - name: Install MariaDB
      package: {name: mariadb-server, state: present}
    - name: Settings
      copy:
        dest: /etc/mysql/mariadb.conf.d/90-shop.cnf
        content: |
          [mysqld]
          bind-address = 0.0.0.0
          innodb_buffer_pool_size = 1G
          max_connections = 300
      notify: restart mariadb
    - name: Client's settings of root
      copy: {dest: /root/.my.cnf, mode: "0600", content: "[client]\nsocket = /run/mysqld/mysqld.sock\n"}
    - name: Limit of open files
      file: {path: /etc/systemd/system/mariadb.service.d, state: directory}
    - name: Its value
      copy: {dest: /etc/systemd/system/mariadb.service.d/limits.conf, content: "[Service]\nLimitNOFILE=65535\n"}
      notify: restart mariadb
    - name: It runs
      systemd: {name: mariadb, state: started, enabled: true, daemon_reload: true}
  handlers:
    - name: restart mariadb
      systemd: {name: mariadb, state: restarted}
