# Repeats look.yaml for the keepers that are not in this run.
- name: Inspect PostgreSQL on the other keepers, or stop all hosts
  any_errors_fatal: true
  block:
    - name: Check whether the other servers are set up, and whether they are standbys
      stat:
        path: "{{ item.1 }}"
      loop: "{{ cluster_reachable_keepers | product([postgres_etc ~ '/conf.d/server.conf', postgres_data ~ '/standby.signal']) | list }}"
      delegate_to: "{{ item.0 }}"
      run_once: true
      register: postgres_missing_files

    - name: Check whether the other servers accept writes
      postgresql_query:
        login_port: "{{ postgres_port }}"
        query: SELECT NOT pg_is_in_recovery() AS writes
      become: true
      become_user: postgres
      loop: "{{ postgres_missing_files.results[::2] | selectattr('stat.exists') | map(attribute='item.0') | list }}"
      delegate_to: "{{ item }}"
      run_once: true
      failed_when: false
      register: postgres_missing_answers

    - name: List the promotions that the other servers have seen
      find:
        paths: "{{ postgres_data }}/pg_wal"
        patterns: "*.history"
      loop: "{{ postgres_missing_files.results[::2] | selectattr('stat.exists') | map(attribute='item.0') | list }}"
      delegate_to: "{{ item }}"
      run_once: true
      register: postgres_missing_history

    - name: Record the state of the other servers
      set_fact:
        postgres_seat:
          host: "{{ item }}"
          led: "{{ postgres_files[0].stat.exists and not postgres_files[1].stat.exists }}"
          writes: "{{ postgres_row.writes | default(false) }}"
          runs: "{{ postgres_row | length > 0 }}"
          timeline: >-
            {{ (postgres_missing_history.results | selectattr('item', 'equalto', item) | map(attribute='files') | flatten
                | map(attribute='path') | map('basename') | list + ['00000001.history']) | max }}
          follows: "{{ postgres_files[1].stat.exists }}"
      vars:
        postgres_files: "{{ postgres_missing_files.results | selectattr('item.0', 'equalto', item) | list }}"
        postgres_row: >-
          {{ postgres_missing_answers.results | selectattr('item', 'equalto', item) | map(attribute='query_result', default=[])
             | flatten | first | default({}) }}
      loop: "{{ cluster_reachable_keepers }}"
      delegate_to: "{{ item }}"
      delegate_facts: true
      run_once: true

    # An unreachable keeper may be the primary, so no server may be started as a primary or overwritten with a copy.
    - name: Check that no server needs a new role while a keeper is unreachable
      assert:
        that:
          - postgres_seats | selectattr('writes') | list | length == 1
          - postgres_seats | rejectattr('follows') | list | length == 1
        fail_msg: >-
          {{ cluster_unreachable_keepers | join(', ') }} cannot be inspected and may be the PostgreSQL primary: the other keepers are
          not one running primary with its standbys. Apply again when every keeper is reachable or has been replaced
        quiet: true
      when: cluster_unreachable_keepers | length > 0

    - name: Check that the primary is running, or that this run starts it
      assert:
        that: >-
          postgres_seats | selectattr('writes') | list | length > 0
          or (postgres_seats | selectattr('led') | list | length > 0 and postgres_primary not in cluster_missing)
        fail_msg: >-
          no PostgreSQL server accepts writes. Run the playbook on all hosts, including {{ cluster_missing_keepers | join(', ') }}
        quiet: true
