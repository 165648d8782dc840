# Reads the identity of each node that is excluded by --limit, unreachable or failed. Changes nothing.
- name: Inspect the other nodes, or stop all hosts
  any_errors_fatal: true
  block:
    # If this host's own values differ from the inventory, a play or role variable overrides them, and would override the others too.
    - name: Check that the inventory describes the nodes
      assert:
        that:
          - "ethereum_inventory[inventory_hostname] == {'home': ethereum_home, 'address': ethereum_address, 'port': ethereum_p2p_port}"
          - ethereum_inventory.values() | rejectattr('address') | list | length == 0
        fail_msg: >-
          set ethereum_home, ethereum_address and ethereum_p2p_port in the inventory without using facts, or run the playbook on all hosts
        quiet: true

    - name: Read the identity of the other nodes
      slurp:
        path: "{{ ethereum_inventory[item].home }}/node.json"
      loop: "{{ ethereum_missing }}"
      delegate_to: "{{ item }}"
      run_once: true
      ignore_unreachable: true
      failed_when: false
      register: ethereum_missing_files

    - name: Check that every node was read
      assert:
        that: ethereum_unread | length == 0
        fail_msg: >-
          cannot read the identity of {{ ethereum_unread | join(', ') }} (unreachable, or not set up yet), which every other
          node needs. Run the playbook on all hosts when they are reachable
        quiet: true
      vars:
        ethereum_unread: "{{ ethereum_missing_files.results | rejectattr('content', 'defined') | map(attribute='item') | list }}"

    - name: Record the identity of the other nodes
      set_fact:
        ethereum_node: "{{ ethereum_identity }}"
        ethereum_enode: enode://{{ ethereum_identity.id }}@{{ ethereum_inventory[item].address }}:{{ ethereum_inventory[item].port }}
      vars:
        ethereum_identity: "{{ ethereum_missing_files.results[ethereum_index].content | b64decode | from_json }}"
      loop: "{{ ethereum_missing }}"
      loop_control:
        index_var: ethereum_index
      delegate_to: "{{ item }}"
      delegate_facts: true
      run_once: true
