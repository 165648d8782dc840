# A local package repository, and a copy of it that apt does not use yet.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create the repository
      script: ../../../differential/modules/files/repository.sh
    - name: Copy the repository
      command: cp -r /root/repo /root/more
    - name: Copy a signing key
      copy: {src: ../../../differential/modules/files/key.asc, dest: /root/key.asc}
