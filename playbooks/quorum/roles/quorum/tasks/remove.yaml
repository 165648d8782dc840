# Removes `quorum_member` from the cluster through the host `quorum_via`. The member's own host need not be reachable.
- name: Remove one member, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname == (quorum_member.host if quorum_member.host in ansible_play_hosts else ansible_play_hosts[0])
  vars:
    quorum_change: {jsonrpc: "2.0", id: 1, method: raft_removePeer, params: ["{{ quorum_member.id }}"]}
    quorum_is_committed: "{{ quorum_listed | length > 0 and quorum_member.id not in quorum_listed | map(attribute='raftId') | list }}"
  block:
    - name: Wait until the cluster would keep an active majority without {{ quorum_member.address }}
      uri:
        url: "{{ hostvars[quorum_via].quorum_url }}"
        method: POST
        body_format: json
        body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
      delegate_to: "{{ quorum_via }}"
      register: quorum_view
      until: quorum_other_voters | select | list | length * 2 > quorum_other_voters | length
      vars:
        # Whether each of them is active. Before 2.5, only the nodes that did not answer at the start of the run are known to be down.
        quorum_other_voters: >-
          {%- set voters = [] -%}
          {%- set silent = quorum_roster | rejectattr('active') | map(attribute='id') | list -%}
          {%- for member in quorum_listed if member.raftId != quorum_member.id and member.role | default('') != 'learner' -%}
          {%- set _ = voters.append(member.nodeActive | default(member.raftId not in silent)) -%}
          {%- endfor -%}
          {{ voters }}
      retries: "{{ quorum_timeout }}"
      delay: 1
      changed_when: false

    - name: Deregister a node whose host is gone
      include_tasks: deregister.yaml
      when: quorum_catalog | length > 0 and quorum_member.host not in ansible_play_hosts

    - name: Take the node out of the cluster
      uri: &proposal
        url: "{{ hostvars[quorum_via].quorum_url }}"
        method: POST
        body_format: json
        body: "{{ quorum_change }}"
      delegate_to: "{{ quorum_via }}"
      changed_when: true
      when: quorum_member.host == inventory_hostname and quorum_member.status == 'leaving'

    - name: Take out the previous member at this address
      uri: *proposal
      delegate_to: "{{ quorum_via }}"
      changed_when: true
      when: quorum_member.host == inventory_hostname and quorum_member.status == 'wiped'

    # Another host runs this task, so the plan has to name the member.
    - name: Take out the member at {{ quorum_member.address }}
      uri: *proposal
      delegate_to: "{{ quorum_via }}"
      changed_when: true
      when: quorum_member.host != inventory_hostname

    - name: Confirm the removal
      import_tasks: confirm.yaml
