# Repeats observe.yaml for each node that is excluded by --limit, unreachable or failed. Changes nothing.
- name: Inspect the other nodes, or stop all hosts
  any_errors_fatal: true
  block:
    # If this host's own values differ from the inventory, a play or role variable overrides them, and would override the others too.
    - name: Check that the inventory describes the nodes
      assert:
        that: >-
          quorum_inventory[inventory_hostname] == {'home': quorum_home, 'address': quorum_address, 'rpc': quorum_rpc, 'endpoint': quorum_seat}
        fail_msg: set quorum_home, quorum_address, quorum_rpc_address and quorum_rpc_port in the inventory, or run the playbook on all hosts
        quiet: true

    - name: Record the addresses of the other nodes
      set_fact:
        quorum_seat: "{{ quorum_inventory[item].endpoint }}"
        quorum_url: "{{ quorum_inventory[item].rpc }}"
        # A port of 0 matches any, because the play may set it.
        quorum_node:
          id: ""
          address: "{{ quorum_inventory[item].address }}"
          raft_port: "{{ hostvars[item].quorum_raft_port | default(0) }}"
      loop: "{{ quorum_missing }}"
      delegate_to: "{{ item }}"
      delegate_facts: true
      run_once: true

    - name: Check whether the other nodes have been members
      stat:
        path: "{{ quorum_inventory[item.0].home }}/data/{{ item.1 }}"
        get_checksum: false
      loop: "{{ quorum_missing | product(quorum_part_paths) | list }}"
      delegate_to: "{{ item.0 }}"
      run_once: true
      ignore_unreachable: true
      failed_when: false
      register: quorum_missing_parts

    - name: Read the files of the other members
      slurp:
        path: "{{ quorum_inventory[item.0].home }}/{{ item.1 }}"
      loop: "{{ quorum_missing_members | product(['raft-id', 'data/static-nodes.json']) | list }}"
      delegate_to: "{{ item.0 }}"
      run_once: true
      failed_when: false
      register: quorum_missing_files

    - name: Request the member list from the other members
      uri:
        url: "{{ quorum_inventory[item].rpc }}"
        method: POST
        body_format: json
        body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
        timeout: 5
      loop: "{{ quorum_missing_members }}"
      delegate_to: "{{ item }}"
      run_once: true
      check_mode: false
      changed_when: false
      failed_when: false
      register: quorum_missing_answers

    - name: Record the state of the other members
      set_fact:
        quorum_is_member: true
        quorum_joined: {stat: {exists: "{{ quorum_files[0].content is defined }}"}}
        quorum_list_file: {content: "{{ quorum_files[1].content | default('') }}"}
        quorum_members: {json: "{{ (quorum_missing_answers.results | selectattr('item', 'equalto', item) | first).json | default({}) }}"}
      vars:
        quorum_files: "{{ quorum_missing_files.results | selectattr('item.0', 'equalto', item) | list }}"
      loop: "{{ quorum_missing_members }}"
      delegate_to: "{{ item }}"
      delegate_facts: true
      run_once: true

    - name: Check that the cluster exists
      assert:
        that: quorum_old | length > 0
        fail_msg: >-
          no inspected host is a member of a cluster, and a new cluster needs every node. Run the playbook on all hosts, including
          {{ quorum_missing | join(', ') }}
        quiet: true
      when: quorum_state == 'present'

    - name: Check that a member can add the node
      assert:
        that: quorum_living | length > 0
        fail_msg: no member of the cluster answers, so {{ inventory_hostname }} cannot join. Start them first
        quiet: true
      when: quorum_state == 'present' and quorum_joins

    # This run does not change their firewalls, which admit only the hosts of the last full run.
    - name: Check that the members outside this run admit the node
      wait_for:
        host: "{{ item.hostname }}"
        port: "{{ item.raftPort }}"
        timeout: 5
        msg: "{{ inventory_hostname }} cannot connect to {{ item.hostname }}. To let it through the firewall, run on all hosts"
      loop: "{{ quorum_cluster }}"
      loop_control:
        label: "{{ item.raftId }}"
      check_mode: false
      when:
        - quorum_state == 'present' and quorum_joins and item.nodeActive | default(false)
        - item.hostname in quorum_missing | map('extract', quorum_inventory, 'address') | list

    # The majority decides which version of the list is right, and an unreachable node could change the majority.
    - name: Check that the members agree on the node list
      assert:
        that:
          - quorum_inspected | rejectattr('quorum_joined.stat.exists') | map(attribute='quorum_list_file.content', default='')
            | select | unique | list | length <= 1
        fail_msg: >-
          static-nodes.json differs between members, and {{ quorum_uninspected | join(', ') }} cannot be
          inspected. Apply again when all hosts are reachable
        quiet: true
      vars:
        quorum_inspected: "{{ quorum_old | map('extract', hostvars) | list }}"
      when: quorum_state == 'present' and quorum_uninspected | length > 0
