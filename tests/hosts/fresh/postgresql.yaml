- name: A database server
  hosts: all
  become: true
  vars: {version: 15}
  tasks:
    - name: Install PostgreSQL
      apt: {name: ["postgresql-{{ version }}", python3-psycopg2]}
    - name: Settings
      copy:
        dest: "/etc/postgresql/{{ version }}/main/conf.d/tuning.conf"
        owner: postgres
        group: postgres
        mode: "0644"
        content: |
          max_connections = 200
          shared_buffers = 1GB
          work_mem = 16MB
      notify: restart postgresql
    - name: Listen on all addresses
      lineinfile:
        path: "/etc/postgresql/{{ version }}/main/postgresql.conf"
        regexp: '^#?listen_addresses'
        line: "listen_addresses = '*'"
      notify: restart postgresql
    - name: Who may log in
      blockinfile:
        path: "/etc/postgresql/{{ version }}/main/pg_hba.conf"
        block: |
          host shop shop 10.0.0.0/8 scram-sha-256
      notify: restart postgresql
    - name: Folder for dumps
      file: {path: /var/backups/postgresql, state: directory, owner: postgres, group: postgres, mode: "0750"}
    - name: Nightly dump
      cron: {name: dump, user: postgres, minute: "10", hour: "2", job: "pg_dumpall | gzip > /var/backups/postgresql/all.sql.gz"}
    - name: It runs
      service: {name: postgresql, state: started, enabled: true}
  handlers:
    - name: restart postgresql
      service: {name: postgresql, state: restarted}
