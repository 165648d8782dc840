# Saves the keys of every node of the `loom` group on the controller, encrypted.
- name: Back up the keys of the Loom cluster
  hosts: "{{ 'all' if 'loom' not in groups and groups['all'] | map('extract', hostvars) | selectattr('loom_build', 'defined') | list else 'loom' }}"
  become: true
  gather_facts: false
  tasks:
    - name: Back up the node's keys
      include_role:
        name: loom
        tasks_from: backup
      when: loom_state | default('present') == 'present'
