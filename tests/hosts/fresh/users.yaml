- name: People and what they may do
  hosts: all
  become: true
  vars:
    people:
      - {name: ada, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGVuZ2luZXRlc3RrZXlmb3JhZGEwMDAwMDAwMDAwMDAwMDAw ada@example.org"}
      - {name: grace, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGVuZ2luZXRlc3RrZXlmb3JncmFjZTAwMDAwMDAwMDAwMDAw grace@example.org"}
  tasks:
    - name: Shells and editors
      apt: {name: [zsh, vim, sudo]}
    - name: Group of administrators
      group: {name: admins, state: present}
    - name: Accounts
      user: {name: "{{ item.name }}", groups: [admins], append: true, shell: /usr/bin/zsh, create_home: true}
      loop: "{{ people }}"
      loop_control: {label: "{{ item.name }}"}
    - name: Their keys
      authorized_key: {user: "{{ item.name }}", key: "{{ item.key }}"}
      loop: "{{ people }}"
      loop_control: {label: "{{ item.name }}"}
    - name: Their rights
      copy: {dest: /etc/sudoers.d/admins, content: "%admins ALL=(ALL) NOPASSWD: ALL\n", mode: "0440", validate: /usr/sbin/visudo -cf %s}
    - name: Their shell's settings
      copy: {dest: "/home/{{ item.name }}/.zshrc", content: "export EDITOR=vim\n", owner: "{{ item.name }}"}
      loop: "{{ people }}"
      loop_control: {label: "{{ item.name }}"}
