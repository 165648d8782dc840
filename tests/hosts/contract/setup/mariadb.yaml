# A running server with a table.
- hosts: all
  gather_facts: false
  tasks:
    - name: Start MariaDB
      service: {name: mariadb, state: started}
    - name: Create a table
      command: mariadb -e 'create database logs; create table logs.visits (id int)'
