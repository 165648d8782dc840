# Verifies that every environment in the `geth` group has the expected nodes, and that they are ready and in sync.
- name: Check geth on Kubernetes
  hosts: geth
  gather_facts: false
  tasks:
    - name: Check the nodes
      include_role:
        name: geth
        tasks_from: check
      when: geth_state | default('present') == 'present'
