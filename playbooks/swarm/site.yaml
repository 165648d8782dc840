# Deploys an enterprise Docker Swarm cluster on the hosts of the `swarm` group; see README.md in this directory.
- name: Take down what is to be absent
  hosts: swarm
  become: true
  gather_subset: ["!all"]
  vars:
    cluster_removes_hosts: >-
      {{ 'absent' in ansible_play_hosts | map('extract', hostvars) | map(attribute='cluster_state', default='present') | list }}
  tasks:
    # The next play repeats these checks. Here they stop the run before a host is removed.
    - name: Inspect the cluster before removing hosts
      include_role:
        name: cluster
        tasks_from: inspect
      when:
        - cluster_state | default('present') == 'present'
        - groups['swarm'] | difference(ansible_play_hosts) | length > 0
        - cluster_removes_hosts

    - name: Check the keepers' addresses before removing hosts
      include_role:
        name: gluster
        tasks_from: observe
      when: cluster_state | default('present') == 'present' and cluster_removes_hosts

    # Leaving the swarm stops the host's containers, which depend on all other components.
    - name: Remove the components
      include_role:
        name: "{{ item }}"
        tasks_from: absent
      loop: [swarm, pgpool, postgres, gluster, cluster]
      when: cluster_state | default('present') == 'absent'

- name: Enterprise cluster
  hosts: swarm
  become: true
  gather_subset: ["!all"]
  pre_tasks:
    - name: Inspect the cluster
      include_role:
        name: cluster
        tasks_from: inspect
      when: cluster_state | default('present') == 'present'
    - name: Read the application's Compose files
      include_role:
        name: stack
        tasks_from: resolve
      when: cluster_state | default('present') == 'present' and stack_compose_files | default([]) | length > 0
    - name: Configure the package repositories
      include_role:
        name: cluster
        tasks_from: repositories
      when: cluster_state | default('present') == 'present'
  roles:
    - role: swarm
      when: cluster_state == 'present'
    - role: gluster
      when: cluster_state == 'present'
    - role: postgres
      when: cluster_state == 'present'
    - role: pgpool
      when: cluster_state == 'present'
    - role: stack
      when: cluster_state == 'present'
  # Copying the files can take long, so the database and the application are repaired first.
  post_tasks:
    - name: Wait for the files of replaced keepers
      include_role:
        name: gluster
        tasks_from: filled
      when: cluster_state == 'present'
