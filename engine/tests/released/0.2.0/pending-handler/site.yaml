- hosts: all
  gather_facts: false
  tasks:
    - {copy: {dest: ./settings, content: x}, notify: Restart}
    - {command: test -e ready}
  handlers:
    - {name: Restart, shell: echo restarted >>log}
