- name: Inspect GlusterFS on the other keepers, or stop all hosts
  any_errors_fatal: true
  block:
    - name: Check that the keeper is already a GlusterFS peer
      assert:
        that: gluster_seen.stat.exists
        fail_msg: >-
          {{ inventory_hostname }} is not a GlusterFS peer yet, and setting it up needs every keeper. Run the playbook on all hosts,
          including {{ cluster_missing_keepers | join(', ') }}
        quiet: true
      when: cluster_keeps

    - name: Check whether GlusterFS has run on the other keepers
      stat:
        path: "{{ gluster_home }}/glusterd.info"
      loop: "{{ cluster_reachable_keepers }}"
      delegate_to: "{{ item }}"
      run_once: true
      register: gluster_missing_seen

    - name: Record on which of the other keepers GlusterFS has run
      set_fact:
        gluster_seen: {stat: {exists: "{{ item.stat.exists }}"}}
      loop: "{{ gluster_missing_seen.results }}"
      loop_control:
        label: "{{ item.item }}"
      delegate_to: "{{ item.item }}"
      delegate_facts: true
      run_once: true
