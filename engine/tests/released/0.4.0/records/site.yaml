# `state` is what 0.4.0 wrote for this playbook, with `[site]` in place of the directory. Before that run, `out` had the
# files `hosts` ("old"), `motd` ("by hand") and `obsolete` ("legacy").
- hosts: all
  gather_facts: false
  tasks:
    - name: Create a directory
      file: {path: out/conf, state: directory, mode: "0750"}
    - name: Write a file
      copy: {dest: out/conf/settings, content: "workers=2\n", mode: "0640"}
    - name: Replace a file
      copy: {dest: out/motd, content: "welcome\n"}
    - name: Link to the settings
      file: {path: out/current, src: conf/settings, state: link}
    - name: Declare an old and a new line
      lineinfile: {path: out/hosts, line: "{{ item }}"}
      loop: [old, new]
    - name: Add a block
      blockinfile: {path: out/hosts, block: ours}
    - name: Remove a file
      file: {path: out/obsolete, state: absent}
