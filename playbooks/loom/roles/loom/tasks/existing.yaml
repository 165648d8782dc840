# Stops a run that would abandon or split an existing chain. Changes nothing.
- name: Look for a genesis
  stat:
    path: "{{ loom_home }}/chaindata/config/genesis.json"
  register: loom_genesis_file

- name: Look for blocks
  stat:
    path: "{{ loom_home }}/chaindata/data/blockstore.db"
  register: loom_blocks

- name: Look for a node in the default directory
  stat:
    path: /var/lib/loom/nodekey
  register: loom_default_node
  when: loom_shared_home and not loom_genesis_file.stat.exists

- name: Check that working_directory does not replace an existing node
  assert:
    that: not loom_default_node.stat.exists | default(false)
    fail_msg: >-
      {{ inventory_hostname }} has a node in /var/lib/loom, and working_directory would start a new one in {{ loom_home }}. To keep the
      node, set `loom_home: /var/lib/loom`
    quiet: true
  any_errors_fatal: true
  when: loom_shared_home

- name: Read the current genesis
  slurp:
    path: "{{ loom_home }}/chaindata/config/genesis.json"
  register: loom_current_genesis
  when: loom_genesis_file.stat.exists and loom_blocks.stat.exists

- name: Record the current validators
  set_fact:
    loom_validators: "{{ (loom_current_genesis.content | b64decode | from_json).validators | map(attribute='pub_key.value') | list }}"
  when: loom_genesis_file.stat.exists and loom_blocks.stat.exists

- name: Check that no validator joins or leaves a chain that has blocks
  assert:
    that: loom_new_nodes | length == 0 and loom_validators | length == loom_nodes | length
    fail_msg: >-
      the chain on {{ inventory_hostname }} has {{ loom_validators | length }} validators, and the group has {{ loom_nodes | length }}
      hosts{{ ' (without keys: ' ~ loom_new_nodes | join(', ') ~ ')' if loom_new_nodes else '' }}. {{ loom_genesis_advice }}
    quiet: true
  any_errors_fatal: true
  when: loom_validators is defined and loom_blocks.stat.exists

- name: Explain the new genesis
  debug:
    msg: >-
      The new validators of {{ loom_new_nodes | join(', ') }} replace the genesis on every node, which starts a new chain. No node has
      blocks yet, so nothing is lost.
  run_once: true
  when: 0 < loom_new_nodes | length < ansible_play_hosts | length
