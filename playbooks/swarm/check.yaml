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

    # Only a manager can count the swarm's nodes.
    - name: Describe the node
      set_fact:
        swarm_summary: >-
          {{ inventory_hostname }}:
          Docker {{ docker.ServerVersion }}, {{ 'manager, peers ' ~ (docker.Swarm.Nodes - 1) if docker.Swarm.ControlAvailable else 'worker' }}
          {%- for server in postgres_report.query_result | default([]) -%}
          ; PostgreSQL {{ server.version }}, {{ server.role }}, WAL position {{ server.lsn }}
          {%- endfor -%}
      vars:
        docker: "{{ swarm_daemon.host_info }}"
      when: cluster_state | default('present') == 'present'

    - name: Show the nodes
      debug:
        msg: |-
          {% for node in ansible_play_hosts | map('extract', hostvars) | selectattr('swarm_summary', 'defined') %}
          {{ node.swarm_summary }}
          {% endfor %}
      run_once: true
