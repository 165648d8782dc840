# Deploys a Raft-based Quorum cluster on the hosts of the `quorum` group; see README.md in this directory.
- name: Quorum cluster
  hosts: quorum
  become: true
  gather_facts: false
  roles:
    - role: quorum
      vars:
        quorum_restart_later: true

# The chain keeps running during an upgrade, and a binary that does not start takes down only one node.
- name: Restart outdated nodes one at a time
  hosts: quorum
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - name: Restart the node if it is outdated
      include_role:
        name: quorum
        tasks_from: restart
      when: quorum_state | default('present') == 'present'
