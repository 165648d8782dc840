# Pgpool takes back the standbys of a primary by itself. If it has no primary, it searches for one only when a server is attached.
- name: Repair a Pgpool that has no primary
  environment:
    PCPPASSFILE: "{{ pgpool_etc }}/pcp.pass"
  block:
    # A plan must tolerate a Pgpool that does not run yet, but an apply must not skip the repair during an election.
    - name: Wait until the leading Pgpool responds
      shell: pcp_node_count {{ pgpool_leader_login }}
      register: pgpool_leader
      until: pgpool_leader is succeeded
      retries: "{{ cluster_timeout }}"
      delay: 1
      changed_when: false

    - name: Read Pgpool's status of the servers
      shell: pcp_node_info {{ pgpool_leader_login }} --all
      register: pgpool_status
      check_mode: false
      changed_when: false
      failed_when: false

    # The fields of a line are the address, port, status code, weight, status, actual status and role.
    - name: Give Pgpool a primary
      vars:
        pgpool_servers: "{{ pgpool_status.stdout_lines | default([]) | map('split') | list }}"
        pgpool_down: >-
          {{ ([postgres_primary] + cluster_keepers | select('in', cluster_in_run) | list) | map('extract', cluster_addresses)
             | select('in', pgpool_servers | selectattr('2', 'equalto', '3') | map('first') | list) | list }}
      when:
        - pgpool_down | length > 0
        - pgpool_servers | rejectattr('2', 'equalto', '3') | selectattr('6', 'equalto', 'primary') | list | length == 0
      block:
        - name: Attach a server that Pgpool has given up on
          shell: pcp_attach_node {{ pgpool_leader_login }} --node-id={{ (pgpool_servers | map('first') | list).index(pgpool_down | first) }}
          register: pgpool_attached
          until: pgpool_attached is succeeded
          retries: "{{ cluster_timeout }}"
          delay: 1

        # The request may wait behind a failover.
        - name: Wait until Pgpool has a primary
          shell: pcp_node_info {{ pgpool_leader_login }} --all | awk '$3 != 3 && $7 == "primary" { found = 1 } END { exit !found }'
          register: pgpool_repaired
          until: pgpool_repaired is succeeded
          retries: "{{ cluster_timeout }}"
          delay: 1
          changed_when: false
