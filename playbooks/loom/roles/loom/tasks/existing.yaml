# Records the node's identity and its chain. Changes nothing.
- name: Look for a genesis
  stat:
    path: "{{ loom_home }}/chaindata/config/genesis.json"
  register: loom_genesis_file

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
  genesis:
    path: "{{ loom_home }}/{{ item }}"
    data: "{{ loom_home }}/{{ loom_block_store }}"
    state: own
    part: {}
  loop: "{{ loom_genesis_paths }}"
  register: loom_current_genesis

- name: Read the saved peer ID
  slurp:
    path: "{{ loom_home }}/nodekey"
  register: loom_saved_id
  when: loom_nodekey_file.stat.exists

- name: Record the current validators
  set_fact:
    loom_node:
      host: "{{ inventory_hostname }}"
      id: "{{ loom_saved_id.content | default('') | b64decode | trim }}"
      validator: ""
      chain: "{{ loom_current_genesis.results[0] }}"
      contracts: "{{ loom_current_genesis.results[1] }}"
