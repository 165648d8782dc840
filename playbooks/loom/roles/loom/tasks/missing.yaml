# Reads the identity and the chain of each node that is excluded by --limit, unreachable or failed. Changes nothing.
- name: Inspect the other nodes, or stop all hosts
  any_errors_fatal: true
  vars:
    loom_readable: "{{ loom_missing_ids.results | selectattr('content', 'defined') | list }}"
  block:
    # If this host's own values differ from the inventory, a play or role variable overrides them, and would override the others too.
    - name: Check that the inventory describes the nodes
      assert:
        that: "loom_inventory[inventory_hostname] == {'home': loom_home, 'endpoint': loom_address ~ ':' ~ loom_p2p_port}"
        fail_msg: set loom_home, loom_address and loom_p2p_port in the inventory, or run the playbook on all hosts
        quiet: true

    - name: Read the ids and validators of the other nodes
      slurp:
        path: "{{ loom_inventory[item].home }}/nodekey"
      loop: "{{ loom_missing }}"
      delegate_to: "{{ item }}"
      run_once: true
      ignore_unreachable: true
      failed_when: false
      register: loom_missing_ids

    - name: Read the genesis of the other nodes
      genesis:
        path: "{{ loom_inventory[item.0].home }}/{{ item.1 }}"
        data: "{{ loom_inventory[item.0].home }}/{{ loom_block_store }}"
        state: own
        part: {}
      loop: "{{ loom_readable | map(attribute='item') | product(loom_genesis_paths) | list }}"
      delegate_to: "{{ item.0 }}"
      run_once: true
      register: loom_missing_genesis

    - name: Record the ids and validators of the other nodes
      set_fact:
        loom_peer: tcp://{{ loom_id }}@{{ loom_inventory[item].endpoint }}
        loom_node:
          host: "{{ item }}"
          id: "{{ loom_id }}"
          validator: ""
          chain: "{{ loom_missing_genesis.results[2 * loom_index] }}"
          contracts: "{{ loom_missing_genesis.results[2 * loom_index + 1] }}"
      vars:
        loom_id: "{{ loom_readable[loom_index].content | b64decode | trim }}"
      loop: "{{ loom_readable | map(attribute='item') | list }}"
      loop_control:
        index_var: loom_index
      delegate_to: "{{ item }}"
      delegate_facts: true
      run_once: true

    - name: Check that the chain has started
      assert:
        that: loom_holders | length > 0
        fail_msg: >-
          no reachable node has blocks, and a new chain needs every node. Run the playbook on all hosts, including
          {{ loom_missing | join(', ') }}
        quiet: true

    - name: Read the node's current peers
      slurp:
        path: "{{ loom_home ~ '/node' if loom_local | bool else '/etc/systemd/system/loom.service' }}"
      register: loom_launcher
      failed_when: false
