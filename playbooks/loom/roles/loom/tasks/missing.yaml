# Reads the identity and the chain of each node that is excluded by --limit, unreachable or failed. Changes nothing.
- name: Inspect the other nodes, or stop all hosts
  any_errors_fatal: true
  block:
    # If this host's own values differ from the inventory, a play or role variable overrides them, and would override the others too.
    - name: Check that the inventory describes the nodes
      assert:
        that: >-
          loom_inventory[inventory_hostname] == {'home': loom_home, 'address': loom_address, 'endpoint': loom_address ~ ':' ~ loom_p2p_port}
        fail_msg: set loom_home, loom_address and loom_p2p_port in the inventory, or run the playbook on all hosts
        quiet: true

    - name: Look for the blocks of the other nodes
      stat:
        path: "{{ loom_inventory[item].home }}/{{ loom_block_store }}"
        get_checksum: false
      loop: "{{ loom_missing }}"
      delegate_to: "{{ item }}"
      run_once: true
      ignore_unreachable: true
      failed_when: false
      register: loom_missing_blocks

    - name: Read the peer ID and genesis of the other nodes
      slurp:
        path: "{{ loom_inventory[item.0.item].home }}/{{ item.1 }}"
      loop: "{{ loom_missing_blocks.results | selectattr('stat', 'defined') | product(['nodekey', loom_genesis_paths[0]]) | list }}"
      loop_control:
        label: "{{ item.1 }}"
      delegate_to: "{{ item.0.item }}"
      run_once: true
      failed_when: false
      register: loom_missing_files

    - name: Record the other nodes
      set_fact:
        loom_peer: tcp://{{ item.0.content | b64decode | trim }}@{{ loom_inventory[loom_host].endpoint }}
        loom_node:
          host: "{{ loom_host }}"
          id: "{{ item.0.content | b64decode | trim }}"
          validator: ""
          genesis: "{{ item.1.content | default('') | b64decode }}"
          has_blocks: "{{ item.0.item.0.stat.exists }}"
      vars:
        loom_host: "{{ item.0.item.0.item }}"
      loop: "{{ loom_missing_files.results | batch(2) | selectattr('0.content', 'defined') | list }}"
      loop_control:
        label: "{{ item.0.item.0.item }}"
      delegate_to: "{{ item.0.item.0.item }}"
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
