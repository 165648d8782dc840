- name: Inspect the swarm on the other keepers, or stop all hosts
  any_errors_fatal: true
  block:
    # Starting or joining a swarm needs the managers: they issue the token and remove the node that this host replaces.
    - name: Check that the host is already in the swarm
      assert:
        that: swarm_seen.stat.exists
        fail_msg: >-
          {{ inventory_hostname }} is not in the swarm yet, and setting it up needs every keeper. Run the playbook on all hosts,
          including {{ cluster_missing_keepers | join(', ') }}
        quiet: true

    - name: Check whether the other keepers are in a swarm
      stat:
        path: "{{ hostvars[item].swarm_data | default(swarm_shared_data) }}/swarm/docker-state.json"
      vars:
        # This host's value does not apply to the others if the inventory sets it for this host only.
        swarm_shared_data: "{{ '/var/lib/docker' if 'swarm_data' in hostvars[inventory_hostname] else swarm_data }}"
      loop: "{{ cluster_reachable_keepers }}"
      delegate_to: "{{ item }}"
      run_once: true
      register: swarm_missing_seen

    - name: Record which of the other keepers are in a swarm
      set_fact:
        swarm_seen: {stat: {exists: "{{ item.stat.exists }}"}}
      loop: "{{ swarm_missing_seen.results }}"
      loop_control:
        label: "{{ item.item }}"
      delegate_to: "{{ item.item }}"
      delegate_facts: true
      run_once: true
