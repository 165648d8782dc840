# Local RPM repositories.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create the repositories
      shell: "{{ lookup('file', '../../../differential/modules/files/rpms.sh') }}"
    - name: Disable the plugin that copies installed packages to a repository of its own
      ini_file: {path: /etc/dnf/plugins/local.conf, section: main, option: enabled, value: 'false'}
    - name: Install a package to lock
      command: dnf -qy install three
    - name: Copy a signing key
      copy: {src: ../../../differential/modules/files/key.asc, dest: /root/key.asc}
