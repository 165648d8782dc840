- hosts: all
  gather_facts: false
  tasks:
    - {command: echo x, register: probe, changed_when: false}
    - {command: touch built, register: build, notify: Handle}
    - {copy: {dest: ./settings, content: "{{ probe.stdout }}"}, when: build.changed}
  handlers:
    - {name: Handle, command: touch handled}
