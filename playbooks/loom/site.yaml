# Deploys a Loom cluster on the hosts of the `loom` group; see README.md in this directory.
# The inventory of loomnetwork/loom-playbooks has no groups, and is recognised by `loom_build`.
- name: Loom cluster
  hosts: "{{ 'all' if 'loom' not in groups and groups['all'] | map('extract', hostvars) | selectattr('loom_build', 'defined') | list else 'loom' }}"
  become: true
  gather_facts: false
  roles:
    - loom

# One node at a time, each waiting for its peers. A running node gets its program and settings only here, so a rollout that
# stops leaves the later hosts as they were.
- name: Run the nodes
  hosts: "{{ 'all' if 'loom' not in groups and groups['all'] | map('extract', hostvars) | selectattr('loom_build', 'defined') | list else 'loom' }}"
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - name: Run the node
      include_role:
        name: loom
        tasks_from: run
      when: loom_state | default('present') == 'present'

- name: Check the cluster
  import_playbook: check.yaml
