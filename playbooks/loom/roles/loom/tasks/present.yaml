- name: Check that there is a binary to install
  assert:
    that: (loom_binary | length > 0) != (loom_url | length > 0)
    fail_msg: set either loom_binary, a file on the controller, or loom_url
    quiet: true

# This is the first task that connects, so unreachable hosts leave the play here.
- name: Check whether the node has its keys
  stat:
    path: "{{ loom_home }}/nodekey"
  register: loom_nodekey_file

- name: Protect an existing chain
  import_tasks: existing.yaml

- name: List the nodes that are not in this run
  set_fact:
    loom_missing: "{{ loom_nodes | reject('in', ansible_play_hosts) | list }}"

- name: Inspect the nodes that are not in this run
  include_tasks: missing.yaml
  when: loom_missing | length > 0

- name: Identify the validators
  include_tasks: validators.yaml
  when: loom_holders | length > 0

- name: Check that the keys can be restored
  include_tasks: restore_checks.yaml
  when: loom_restored_hosts | length > 0

# Two nodes with one key sign conflicting votes.
- name: Check that no two hosts have one validator key
  assert:
    that: loom_twins | length == 1
    fail_msg: >-
      {{ loom_twins | join(' and ') }} would run the same validator key. Remove all but one of them with
      `-e loom_state=absent --limit HOST`
    quiet: true
  vars:
    # A node that is not in the genesis may have been elected since. Its clone has the same peer ID.
    loom_field: "{{ 'validator' if loom_node.validator else 'id' }}"
    loom_twins: "{{ loom_records | select | selectattr(loom_field, 'equalto', loom_node[loom_field]) | map(attribute='host') | list }}"
  any_errors_fatal: true
  when: loom_holders | length > 0 and loom_node[loom_field] | length > 0

- name: Create the node's user
  user:
    name: "{{ loom_user }}"
    system: true
    home: "{{ loom_home }}"
    create_home: false
    shell: /usr/sbin/nologin
  when: not loom_local | bool and not loom_shared_user

- name: Create the node's directory
  file:
    path: "{{ loom_home }}"
    state: directory
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
    mode: "{{ omit if loom_shared_home else '0750' }}"

- name: Install the binary
  binary:
    name: loom
    path: "{{ loom_path }}"
    src: "{{ loom_binary | default(omit, true) }}"
    url: "{{ loom_url | default(omit, true) }}"
    checksum: "{{ loom_checksum | default(omit, true) }}"
    version: "{{ loom_binary_version | default(omit, true) }}"
    version_command: [version]
  register: loom_installed

# `loom init` reads DPOSVersion to choose the contracts of the genesis.
- name: Write loom.yml
  template:
    src: loom.yml.j2
    dest: "{{ loom_home }}/loom.yml"
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
    mode: "0644"
  register: loom_configuration

- name: Look for the node's peer key
  stat:
    path: "{{ loom_home }}/chaindata/config/node_key.json"
    get_checksum: false
  register: loom_peer_key_file

# `loom init --force` replaces the key, but not the ID that this role saved.
- name: Forget a peer ID that is older than the key
  file:
    path: "{{ loom_home }}/nodekey"
    state: absent
  when:
    - loom_nodekey_file.stat.exists
    - not loom_peer_key_file.stat.exists or loom_peer_key_file.stat.ctime > loom_nodekey_file.stat.mtime

- name: Generate the node's keys and its own genesis
  command: "{{ loom_as_user }}{{ loom_path | quote }} init"
  args:
    chdir: "{{ loom_home }}"
    creates: "{{ loom_home }}/genesis.json"
  when: not loom_node.chain.has_data

- name: Restore the node's keys
  include_tasks: restore.yaml
  when: loom_node.is_restored | default(false)

- name: Save the node's peer ID
  shell: "{{ loom_as_user }}{{ loom_path | quote }} nodekey > nodekey.new && mv nodekey.new nodekey"
  args:
    chdir: "{{ loom_home }}"
    creates: "{{ loom_home }}/nodekey"

- name: Read the node's id
  slurp:
    path: "{{ loom_home }}/nodekey"
  register: loom_nodekey

- name: Record the node's peer URL
  set_fact:
    loom_peer: tcp://{{ loom_id }}@{{ loom_address }}:{{ loom_p2p_port }}
  vars:
    loom_id: "{{ loom_node.id if loom_node.is_restored | default(false) else loom_nodekey.content | b64decode | trim }}"

- name: Read this node's entries in the chain's genesis
  genesis:
    path: "{{ loom_home }}/chaindata/config/genesis.json"
    state: own
    key: pub_key.value
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
  register: loom_chain

- name: Read this node's entries in the contracts' genesis
  genesis:
    path: "{{ loom_home }}/genesis.json"
    state: own
    key: pubKey
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
  register: loom_contracts

- name: Check that no node has failed
  assert:
    that: loom_failed | length == 0
    fail_msg: "{{ loom_failed | join(', ') }} failed, and the other nodes need its ID. Fix the failure, or exclude the host with --limit"
    quiet: true

- name: Check the validators of a new chain
  when: loom_holders | length == 0 and loom_genesis_file.stat.exists
  any_errors_fatal: true
  vars:
    loom_own_keys: "{{ loom_chain.own.validators | map(attribute='pub_key.value') | list }}"
  block:
    - name: Look for the key of the node's own validator
      find:
        paths: "{{ loom_home }}/chaindata/config"
        patterns: "{{ loom_validator_files }}"
        contains: .*{{ loom_own_keys[0] | regex_escape }}
      register: loom_own_key_search

    # A saved copy may have been taken from a merged genesis, or before the node's key was replaced by hand.
    - name: Check that every validator belongs to a node
      assert:
        that:
          - loom_own_keys | length == 1 and loom_own_key_search.matched > 0
          - loom_contracts.own.contracts | selectattr('init.validators', 'defined') | map(attribute='init.validators') | flatten
            | map(attribute='pubKey') | difference(loom_own_keys) | length == 0
        fail_msg: >-
          a new chain would get a validator that {{ inventory_hostname }} does not have. In its genesis.json.own and
          chaindata/config/genesis.json.own, list only the key of priv_validator.json
        quiet: true

    - name: Check that no other founder has the node's validator
      assert:
        that: loom_own_keys[0] not in loom_others | map('extract', hostvars, ['loom_chain', 'own', 'validators', 0, 'pub_key', 'value'])
        fail_msg: "{{ inventory_hostname }} and another host would run the same validator key. Run `loom init --force` on one of them"
        quiet: true

# The records of a started chain precede any `loom init`, so a plan can show that a new node changes no other genesis.
- name: Merge the chain's genesis of all nodes (different validators start a new chain)
  genesis:
    path: "{{ loom_home }}/chaindata/config/genesis.json"
    data: "{{ loom_home }}/{{ loom_block_store }}"
    replace: "{{ not loom_holders }}"
    parts: >-
      {{ loom_records | map(attribute='chain', default=none) | list if loom_holders
         else loom_nodes | map('extract', hostvars, 'loom_chain') | map('combine', {'has_data': false}) | list }}
    key: pub_key.value
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
    mode: "0644"
  register: loom_chain_genesis

- name: Merge the contracts' genesis of all nodes
  genesis:
    path: "{{ loom_home }}/genesis.json"
    data: "{{ loom_home }}/{{ loom_block_store }}"
    replace: "{{ not loom_holders }}"
    parts: >-
      {{ loom_records | map(attribute='contracts', default=none) | list if loom_holders
         else loom_nodes | map('extract', hostvars, 'loom_contracts') | map('combine', {'has_data': false}) | list }}
    merge: [contracts.*.init.validators]
    key: pubKey
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
    mode: "0644"
  register: loom_contracts_genesis

# Tendermint's default is 46656 or 26656, depending on the build.
- name: Set the port for peers
  ini_file:
    path: "{{ loom_home }}/chaindata/config/config.toml"
    section: p2p
    option: laddr
    value: '"tcp://0.0.0.0:{{ loom_p2p_port }}"'
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
    mode: "0644"
  register: loom_peer_port

- name: Open the node's ports
  firewall:
    ports: "{{ loom_ports }}"
  when: loom_firewall | bool and not loom_local | bool
