# Local RPM repositories.
- hosts: all
  gather_facts: false
  tasks:
    - name: Put the RPM database where zypper expects it
      shell: |
        set -e
        mkdir -p /etc/rpm
        echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
    - name: Create the repositories
      shell: "{{ lookup('file', '../../../differential/modules/files/rpms.sh') }}"
    - name: Add a repository to zypper
      shell: zypper -q addrepo --no-gpgcheck file:///srv/rpm tests && zypper -q refresh
