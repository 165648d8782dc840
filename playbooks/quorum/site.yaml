# Deploys a Raft-based Quorum cluster on the hosts of the `quorum` group; see README.md in this directory.
- name: Quorum cluster
  hosts: quorum
  become: true
  gather_facts: false
  roles:
    - role: quorum
      vars:
        quorum_restart_later: true

# A running node gets its program and unit only here, so a rollout that stops leaves the later hosts as they were.
- name: Update the nodes one at a time
  hosts: quorum
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - name: Update the node
      include_role:
        name: quorum
        tasks_from: restart
      when: quorum_state | default('present') == 'present'

- name: Check the cluster
  import_playbook: check.yaml
