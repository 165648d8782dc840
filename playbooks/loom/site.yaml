# A Loom cluster out of the hosts of the group `loom`; see README.md beside this file.
# The inventory of loomnetwork/loom-playbooks has no groups, and is recognised by `loom_build`.
- name: Loom cluster
  hosts: "{{ 'all' if 'loom' not in groups and groups['all'] | map('extract', hostvars) | selectattr('loom_build', 'defined') | list else 'loom' }}"
  become: true
  gather_facts: false
  roles:
    - loom

# One after the other, each waiting for its peers: the cluster stays up when nodes get another build.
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
