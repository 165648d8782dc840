- hosts: web
  gather_facts: false
  vars:
    key: "-----BEGIN PRIVATE KEY-----\nNotARealKey\n-----END PRIVATE KEY-----\n"
  tasks:
    - copy: {dest: ./token, content: "token=new\n"}
      diff: false
    - lineinfile: {path: ./private, regexp: ^port, line: port=2}
    - copy: {dest: ./key, content: "{{ key }}"}
    - shell: "echo '{{ key }}' > echoed"
    - command: touch {{ item }}
      delegate_to: "{{ item }}"
      loop: [a, b]
