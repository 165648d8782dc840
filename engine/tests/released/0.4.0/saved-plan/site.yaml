# `plan.json` is what 0.4.0 saved for this playbook, with `SHOP_TOKEN=Zq81hfkw93kdLx`.
# The files `settings`, `token` and `number` had "before".
- hosts: all
  gather_facts: false
  roles: [web]
  tasks:
    - {copy: {dest: ./token, content: "token = {{ lookup('env', 'SHOP_TOKEN') }}\n"}}
    - {shell: echo looked >>log, changed_when: false}
    - {command: echo 7, register: number}
    - {copy: {dest: ./number, content: "{{ number.stdout }}\n"}}
    - {command: touch conditional, when: number.stdout == "7"}
  handlers:
    - {name: Reload, command: touch handled}
