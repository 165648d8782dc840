# Verifies that the cluster in the `quorum` group works and, given a signed transaction, that it produces blocks.
- name: Check the Quorum cluster
  hosts: quorum
  gather_facts: false
  tasks:
    - name: Check the nodes
      include_role:
        name: quorum
        tasks_from: check
      when: quorum_state | default('present') == 'present'
