# `ledger.json` is what commit c0b52f9c wrote for this playbook, with `[site]` in place of the directory. `out/hosts` had the line `old`.
- hosts: all
  gather_facts: false
  vars: {out: "{{ playbook_dir }}/out"}
  tasks:
    - name: Create a directory
      file: {path: "{{ out }}/conf", state: directory}
    - name: Write a file
      copy: {dest: "{{ out }}/conf/settings", content: "x\n"}
    - name: Link to it
      file: {path: "{{ out }}/link", src: conf/settings, state: link}
    - name: Write a secret
      copy: {dest: "{{ out }}/secret", content: "x\n"}
      no_log: true
    - name: Declare an old and a new line
      lineinfile: {path: "{{ out }}/hosts", line: "{{ item }}"}
      loop: [old, new]
