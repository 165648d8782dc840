# Verifies that the nodes of the `ethereum` group are connected, share a genesis, and seal the same chain.
- name: Check the Ethereum chain
  hosts: ethereum
  gather_facts: false
  tasks:
    - name: Check the nodes
      include_role:
        name: ethereum
        tasks_from: check
      when: ethereum_state | default('present') == 'present'
