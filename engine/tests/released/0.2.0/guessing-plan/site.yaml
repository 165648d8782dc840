- hosts: all
  gather_facts: false
  tasks:
    - {copy: {dest: ./checked, content: new}, check_mode: true}
    - file: {path: data, state: directory, mode: o-rwx, recurse: true}
    - command: sh build.sh
    - {file: {path: build.tmp, state: absent}, notify: Handle}
    - copy: {src: out, dest: ./live, remote_src: true}
  handlers:
    - {name: Handle, command: touch handled}
