# Deploys an Ethereum chain sealed by the hosts of the `ethereum` group; see README.md in this directory.
- name: Ethereum chain
  hosts: ethereum
  become: true
  gather_subset: ["!all"]
  roles:
    - role: ethereum
      vars:
        ethereum_restart_later: true

# A running node gets its client and unit only here, so a rollout that stops leaves the later hosts as they were.
- name: Update the nodes one at a time
  hosts: ethereum
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - name: Update the node
      include_role:
        name: ethereum
        tasks_from: restart
      when: ethereum_state | default('present') == 'present'

- name: Check the chain
  import_playbook: check.yaml
