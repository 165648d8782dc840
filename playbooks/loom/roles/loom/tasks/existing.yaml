# Records the node's identity and its chain. Changes nothing.
# This is the first task that connects, so unreachable hosts leave the play here.
- name: Look for the node's files
  stat:
    path: "{{ item }}"
    get_checksum: false
  loop: ["{{ loom_home }}/nodekey", "{{ loom_home }}/{{ loom_genesis_paths[0] }}", "{{ loom_home }}/{{ loom_block_store }}", "{{ loom_path }}"]
  register: loom_found

- name: Look for a node in the default directory
  stat:
    path: /var/lib/loom/nodekey
  register: loom_default_node
  when: loom_shared_home and not loom_has_genesis

- name: Check that working_directory does not replace an existing node
  assert:
    that: not loom_default_node.stat.exists | default(false)
    fail_msg: >-
      {{ inventory_hostname }} has a node in /var/lib/loom, and working_directory would start a new one in {{ loom_home }}. To keep the
      node, set `loom_home: /var/lib/loom`
    quiet: true
  any_errors_fatal: true
  when: loom_shared_home

- name: Read the node's peer ID and genesis
  slurp:
    path: "{{ item.item }}"
  loop: "{{ loom_found.results[:2] }}"
  loop_control:
    label: "{{ item.item }}"
  register: loom_saved
  when: item.stat.exists

- name: Check whether the node is running
  systemd:
    name: loom
  register: loom_service
  failed_when: false
  when: not loom_local | bool

- name: Record the node
  set_fact:
    loom_node:
      host: "{{ inventory_hostname }}"
      address: "{{ loom_address }}"
      id: "{{ loom_saved.results[0].content | default('') | b64decode | trim }}"
      validator: ""
      genesis: "{{ loom_saved.results[1].content | default('') | b64decode }}"
      has_blocks: "{{ loom_found.results[2].stat.exists }}"
