- hosts: all
  gather_facts: false
  tasks:
    - {command: sh installer}
    - {copy: {dest: ./settings, content: "after\n"}}
    - {command: {cmd: touch wiped, creates: marker}}
