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

- name: List the nodes that are not in this run
  set_fact:
    loom_missing: "{{ loom_nodes | reject('in', ansible_play_hosts) | list }}"

- name: Inspect the nodes that are not in this run
  include_tasks: missing.yaml
  when: loom_missing | length > 0

- name: Protect an existing chain
  import_tasks: existing.yaml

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
    loom_peer: tcp://{{ loom_nodekey.content | b64decode | trim }}@{{ loom_address }}:{{ loom_p2p_port }}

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
    fail_msg: "{{ loom_failed | join(', ') }} failed, and the genesis needs the validator of every node. Fix the failure and apply again"
    quiet: true

# This also catches a node whose keys were replaced by hand.
- name: Check that the chain keeps its validators
  assert:
    that: loom_validators | sort == loom_own_validators
    fail_msg: "the validators in the genesis of {{ inventory_hostname }} are not those of the hosts. {{ loom_genesis_advice }}"
    quiet: true
  any_errors_fatal: true
  when: loom_validators is defined and loom_blocks.stat.exists

# A saved copy that was taken from a merged genesis keeps validators that their nodes have since replaced.
- name: Check that every validator belongs to a node
  assert:
    that:
      - loom_own_validators | length <= loom_nodes | length
      - loom_own_contract_validators | length <= loom_nodes | length
    fail_msg: >-
      the nodes contribute more validators than there are nodes. In genesis.json.own and chaindata/config/genesis.json.own of every
      node, keep only that node's validator
    quiet: true
  any_errors_fatal: true

# The saved copies of a node outside the run are out of date if that node was initialised again.
- name: Check that the nodes outside the run have the same validators
  assert:
    that: loom_missing | map('extract', hostvars, 'loom_listed_validators') | reject('equalto', loom_own_validators) | list | length == 0
    fail_msg: >-
      the validators have changed, for example by `loom init --force`, which changes the genesis of every node. Run the playbook on
      all hosts, including {{ loom_missing | join(', ') }}
    quiet: true
  any_errors_fatal: true
  when: loom_missing | length > 0

- name: Merge the chain's genesis of all nodes (different validators start a new chain)
  genesis:
    path: "{{ loom_home }}/chaindata/config/genesis.json"
    parts: "{{ loom_nodes | map('extract', hostvars, ['loom_chain', 'own']) | list }}"
    key: pub_key.value
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
    mode: "0644"
  register: loom_chain_genesis

- name: Merge the contracts' genesis of all nodes
  genesis:
    path: "{{ loom_home }}/genesis.json"
    parts: "{{ loom_nodes | map('extract', hostvars, ['loom_contracts', 'own']) | list }}"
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
