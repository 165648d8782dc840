- hosts: all
  become: true
  gather_facts: false
  tasks:
    - shell: echo >/home/ubuntu/.ssh/authorized_keys
