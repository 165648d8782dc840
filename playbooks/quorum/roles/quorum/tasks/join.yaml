# Adds the host `quorum_newcomer` to the cluster, and starts its node. A voter that is added but not running counts against the majority,
# so a failure stops the other joins too.
- name: Add one node, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname == quorum_newcomer
  block:
    - name: Check that a member responds
      assert:
        that: quorum_living | length > 0
        fail_msg: the cluster exists, but none of its nodes answers, so {{ inventory_hostname }} cannot join; start them first
        quiet: true

    # geth would never extend a new chain under an old log, yet keep voting. The previous member has been removed by now.
    - name: Discard what is left of a previous member
      when: not quorum_node.is_joining and quorum_parts.results[:2] | selectattr('stat.exists') | list | length > 0
      block:
        - name: Stop the previous member
          systemd_unit:
            name: quorum
            state: absent

        - name: Delete its log and chain
          file:
            path: "{{ quorum_data }}/{{ item }}"
            state: absent
          loop: [raft-wal, raft-snap, quorum-raft-state, geth]

    - name: Initialise the new node
      include_tasks: init.yaml

    # The next run can then tell a member that has never started from one that has lost its log.
    - name: Mark the join as unfinished
      copy:
        content: ""
        dest: "{{ quorum_home }}/joining"
        mode: "0644"

    - name: Get a Raft ID
      vars:
        quorum_via: "{{ quorum_gateway }}"
        quorum_change:
          jsonrpc: "2.0"
          id: 1
          method: "{{ 'raft_addLearner' if quorum_learner_first | bool else 'raft_addPeer' }}"
          params: ["{{ quorum_enode }}"]
        quorum_is_committed: "{{ quorum_own_key in quorum_listed | map(attribute='nodeId') | list }}"
      block:
        - name: Add the node to the cluster
          uri:
            url: "{{ hostvars[quorum_via].quorum_url }}"
            method: POST
            body_format: json
            body: "{{ quorum_change }}"
          delegate_to: "{{ quorum_via }}"
          register: quorum_added
          until: quorum_added.json.result is defined
          retries: "{{ quorum_timeout }}"
          delay: 1
          changed_when: true
          when: quorum_own_members | selectattr('status', 'equalto', 'kept') | list | length == 0

        - name: Confirm the addition
          import_tasks: confirm.yaml

    # The ID in the answer to a dropped proposal may be given to another node, so only the member list counts.
    - name: Save the assigned Raft ID
      copy:
        content: "{{ (quorum_listed | selectattr('nodeId', 'equalto', quorum_own_key) | first).raftId }}\n"
        dest: "{{ quorum_home }}/raft-id"
        mode: "0644"

    - name: Start the new node
      include_tasks: run.yaml
