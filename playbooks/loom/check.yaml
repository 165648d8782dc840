# Verifies that every node of the `loom` group is listening, is connected to the others and gets new blocks, and prints its state.
- name: Check the Loom cluster
  hosts: "{{ 'all' if 'loom' not in groups and groups['all'] | map('extract', hostvars) | selectattr('loom_build', 'defined') | list else 'loom' }}"
  become: true
  gather_facts: false
  tasks:
    - name: Check the node
      include_role:
        name: loom
        tasks_from: check
      when: loom_state | default('present') == 'present'
