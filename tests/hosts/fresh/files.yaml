- name: Folders for other hosts
  hosts: all
  become: true
  tasks:
    - name: Install the server
      apt: {name: nfs-kernel-server}
    - name: Shared folder
      file: {path: /srv/share, state: directory, mode: "0775", group: users}
    - name: Who may mount it
      copy: {dest: /etc/exports, content: "/srv/share 10.0.0.0/8(rw,sync,no_subtree_check)\n"}
      notify: export again
    - name: It runs
      service: {name: nfs-kernel-server, state: started, enabled: true}
  handlers:
    - name: export again
      command: exportfs -ra
