- hosts: all
  become: true
  gather_facts: false
  tasks:
    - selinux: {state: disabled}
