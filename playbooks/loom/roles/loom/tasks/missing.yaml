# Reads the id and the validator of each node that is excluded by --limit, unreachable or failed. Changes nothing.
- name: Inspect the other nodes, or stop all hosts
  any_errors_fatal: true
  block:
    - name: Check that the node is already a member
      assert:
        that: loom_nodekey_file.stat.exists
        fail_msg: >-
          {{ inventory_hostname }} has no keys yet, and a new validator changes the genesis of every node. Run the playbook on all
          hosts, including {{ loom_missing | join(', ') }}
        quiet: true

    # If this host's own values differ from the inventory, a play or role variable overrides them, and would override the others too.
    - name: Check that the inventory describes the nodes
      assert:
        that: "loom_inventory[inventory_hostname] == {'home': loom_home, 'endpoint': loom_address ~ ':' ~ loom_p2p_port}"
        fail_msg: set loom_home, loom_address and loom_p2p_port in the inventory, or run the playbook on all hosts
        quiet: true

    - name: Read the ids and validators of the other nodes
      slurp:
        path: "{{ loom_inventory[item.0].home }}/{{ item.1 }}"
      loop: >-
        {{ loom_missing | product(['nodekey', 'chaindata/config/genesis.json.own', 'genesis.json.own', 'chaindata/config/genesis.json']) | list }}
      # Every further file of an unreachable host would wait for the connection again.
      loop_control:
        break_when: loom_missing_files is unreachable
      delegate_to: "{{ item.0 }}"
      run_once: true
      ignore_unreachable: true
      failed_when: false
      register: loom_missing_files

    - name: Check that every node was read
      assert:
        that: loom_unread | length == 0
        fail_msg: >-
          cannot read the id and validator of {{ loom_unread | join(', ') }} (unreachable, or not set up yet), which every other node
          needs. Run the playbook on all hosts when they are reachable
        quiet: true
      vars:
        loom_unread: "{{ loom_missing_files.results | rejectattr('content', 'defined') | map(attribute='item.0') | unique | list }}"

    - name: Record the ids and validators of the other nodes
      set_fact:
        loom_peer: tcp://{{ loom_contents[0] | trim }}@{{ loom_inventory[item].endpoint }}
        loom_chain: {own: "{{ loom_contents[1] | from_json }}"}
        loom_contracts: {own: "{{ loom_contents[2] | from_json }}"}
        loom_listed_validators: "{{ (loom_contents[3] | from_json).validators | map(attribute='pub_key.value') | sort }}"
      vars:
        loom_contents: "{{ loom_missing_files.results | selectattr('item.0', 'equalto', item) | map(attribute='content') | map('b64decode') | list }}"
      loop: "{{ loom_missing }}"
      delegate_to: "{{ item }}"
      delegate_facts: true
      run_once: true
