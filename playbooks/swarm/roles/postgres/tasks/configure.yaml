# Changes the units and settings of the server on the host `postgres_turn`. Every keeper includes this file, so that the others wait.
- name: Configure one server, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname == postgres_turn
  block:
    - name: Fence former primaries
      import_tasks: fence.yaml

    # This precedes server.conf, because the next run takes a server with that file and without standby.signal for a primary.
    - name: Check that there is a primary to copy
      assert:
        that: postgres_primary in ansible_play_hosts or hostvars[postgres_primary].postgres_seat.writes
        fail_msg: the primary {{ postgres_primary }} failed before PostgreSQL was started there. Fix the failure and apply again
        quiet: true
      when: inventory_hostname != postgres_primary and not postgres_standby.stat.exists

    - name: Write the server's settings
      template:
        src: server.conf.j2
        dest: "{{ postgres_etc }}/conf.d/server.conf"
        owner: postgres
        group: postgres
        mode: "0644"
      notify: Restart PostgreSQL

    - name: Use the new settings
      meta: flush_handlers

    - name: Run the server that takes writes
      service:
        name: "{{ postgres_unit }}"
        state: started
        enabled: "{{ cluster_system.postgres_enabled | default(omit) }}"
      when: inventory_hostname == postgres_primary

    - name: Wait until the server accepts queries
      postgresql_query:
        login_port: "{{ postgres_port }}"
        query: SELECT 1
      become: true
      become_user: postgres
      register: postgres_answer
      until: postgres_answer is succeeded
      retries: "{{ cluster_timeout }}"
      delay: 1
      when: inventory_hostname == postgres_primary or inventory_hostname in postgres_running_standbys
