# A running server with a table.
- hosts: all
  gather_facts: false
  tasks:
    - name: Start PostgreSQL
      service: {name: postgresql, state: started}
    - name: Create a table
      command: psql -c 'create table visits (id int)'
      become: true
      become_user: postgres
