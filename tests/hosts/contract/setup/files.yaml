# Existing files for the modules that edit or read one.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create the files
      shell: |
        set -e
        mkdir -p /srv/parts /srv/old
        echo first >/srv/parts/1.conf
        echo second >/srv/parts/2.conf
        printf '[p2p]\npex = true\n' >/srv/node.toml
        echo 'port = 80' >/srv/replace.conf
        echo '<server><connector port="80"/></server>' >/srv/server.xml
        tar -C /srv -czf /srv/parts.tgz parts
