- hosts: all
  gather_facts: false
  tasks:
    - {command: echo x, register: probe, changed_when: false}
    - {copy: {dest: secret, content: after, mode: "0640"}, no_log: true}
    - {copy: {dest: conditional, content: after}, when: probe.rc == 0, notify: Handle}
    - {copy: {dest: same, content: before}, when: probe.rc == 0}
    - {include_tasks: more.yaml, when: probe.rc == 0}
    - copy: {dest: "name-{{ probe.stdout }}", content: after}
  handlers:
    - {name: Handle, command: touch handled}
