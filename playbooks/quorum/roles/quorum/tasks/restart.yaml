# Restarts the node if its binary, unit, key or node list has changed. Run this on one host at a time.
- name: Check whether the node needs a restart
  import_tasks: unit.yaml
  vars:
    quorum_restart_now: true
  check_mode: true

- name: Decide whether to restart the node
  set_fact:
    quorum_outdated: "{{ quorum_unit is changed }}"

- name: Restart the node
  when: quorum_outdated
  block:
    # With one or two voters, a restart interrupts the chain even if all are active. Before 2.5, members had no `nodeActive`.
    - name: Wait until enough other members are active to keep the chain running
      uri:
        url: "{{ quorum_url | default(quorum_rpc) }}"
        method: POST
        body_format: json
        body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
      register: quorum_peers
      until: >-
        quorum_voters | length > 0
        and (quorum_voters is all or (quorum_voters | select | list | length - 1) * 2 > quorum_voters | length)
      vars:
        # Whether each voting member is active.
        quorum_voters: >-
          {%- set voters = [] -%}
          {%- for member in quorum_peers.json.result | default([]) if member.role | default('') != 'learner' -%}
          {%- set _ = voters.append(member.nodeActive | default(true)) -%}
          {%- endfor -%}
          {{ voters }}
      retries: "{{ quorum_timeout }}"
      delay: 1
      changed_when: false

    - name: Apply the change
      import_tasks: unit.yaml
      vars:
        quorum_restart_now: true

    - name: Record where the restarted node answers
      set_fact:
        quorum_url: "{{ quorum_rpc }}"

    - name: Wait until the restarted node reports a leader
      uri:
        url: "{{ quorum_rpc }}"
        method: POST
        body_format: json
        body: {jsonrpc: "2.0", id: 1, method: raft_leader, params: []}
      register: quorum_leader
      until: quorum_leader.json.result is defined
      retries: "{{ quorum_timeout }}"
      delay: 1
      changed_when: false
