# Verifies that the cluster's components work, not just that they are installed.
- name: Check the enterprise cluster
  hosts: swarm
  become: true
  gather_facts: false
  tasks:
    - name: Check each component
      include_role:
        name: "{{ item }}"
        tasks_from: check
      loop: [swarm, gluster, postgres, stack]
      when: cluster_state | default('present') == 'present'
