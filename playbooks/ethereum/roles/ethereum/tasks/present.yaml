- name: Check that there is a client to install
  assert:
    that: ethereum_client | length > 0
    fail_msg: set ethereum_client to an archive on the controller; README.md explains how to build it
    quiet: true

- name: Check whether the node is running
  systemd:
    name: ethereum
  register: ethereum_before
  failed_when: false

# The peer URLs are not known before the keys exist, and a plan should list the firewall's rules.
- name: Record the node's address
  set_fact:
    ethereum_known_address: "{{ ethereum_address }}"

- name: List the nodes that are not in this run
  set_fact:
    ethereum_missing: "{{ ethereum_members | reject('in', ansible_play_hosts) | list }}"

- name: Inspect the nodes that are not in this run
  include_tasks: missing.yaml
  when: ethereum_missing | length > 0

# Debian's cloud images have no package lists.
- name: Look for package lists
  find:
    paths: /var/lib/apt/lists
    patterns: "*_Packages*"
  register: ethereum_package_lists
  when: ansible_facts.pkg_mgr == 'apt'

- name: List the installed packages
  package_facts:
  when: ethereum_package_lists.matched | default(1) == 0

# A host that has everything may have no access to a mirror.
- name: Fetch the package lists
  apt:
    update_cache: true
  when:
    - ethereum_package_lists.matched | default(1) == 0
    - ([ethereum_nodejs, 'tar'] | select | reject('in', ansible_facts.packages) | list | length) > 0

- name: Install Node.js
  package:
    name: "{{ ethereum_nodejs }}"
  when: ethereum_nodejs | length > 0

# Minimal RHEL installations lack this package.
- name: Install tar
  package:
    name: tar

- name: Prepare the firewall
  when: ethereum_firewall | bool
  block:
    - name: Look for nft
      stat:
        path: /usr/sbin/nft
        get_checksum: false
      register: ethereum_nft

    # Without a running firewall, only nft can restrict a port. Debian's cloud images have neither it nor package lists.
    - name: Install nftables
      package:
        name: nftables
        update_cache: true
      when: not ethereum_nft.stat.exists

- name: Create the node's user
  user:
    name: "{{ ethereum_user }}"
    system: true
    home: "{{ ethereum_home }}"
    create_home: false
    shell: /usr/sbin/nologin

- name: Create the node's directory
  file:
    path: "{{ ethereum_home }}"
    state: directory
    owner: "{{ ethereum_user }}"
    group: "{{ ethereum_user }}"
    mode: "0750"

- name: Install the client
  import_tasks: client.yaml
  when: not ethereum_waits_for_wave

- name: Keep the key of the node's account
  copy:
    content: "{{ ethereum_account }}"
    dest: "{{ ethereum_home }}/account"
    owner: "{{ ethereum_user }}"
    group: "{{ ethereum_user }}"
    mode: "0600"
  register: ethereum_given
  no_log: true
  when: ethereum_account | length > 0

- name: Check whether the node has its keys
  stat:
    path: "{{ ethereum_home }}/node.json"
  register: ethereum_keys

- name: Make the node's keys
  command: runuser -u {{ ethereum_user }} -- node {{ ethereum_path }}/keys.js {{ ethereum_home }} {{ ethereum_chain }}
  when: ethereum_given is changed or not ethereum_keys.stat.exists

- name: Read the node's identity
  slurp:
    path: "{{ ethereum_home }}/node.json"
  register: ethereum_known

- name: Record the node's identity and enode
  set_fact:
    ethereum_node: "{{ ethereum_known.content | b64decode | from_json }}"
    ethereum_enode: enode://{{ (ethereum_known.content | b64decode | from_json).id }}@{{ ethereum_address }}:{{ ethereum_p2p_port }}

- name: Record the node's genesis entries
  set_fact:
    ethereum_sealer: "{{ ethereum_node.address[2:] if ethereum_signer | bool else '' }}"

- name: Check that no node has failed
  assert:
    that: ethereum_failed | length == 0
    fail_msg: "{{ ethereum_failed | join(', ') }} failed, and the genesis and the peer list need every node. Fix the failure and apply again"
    quiet: true

- name: Agree on the genesis
  genesis:
    path: "{{ ethereum_home }}/genesis.json"
    founders: ethereum
    part:
      alloc: "{{ ethereum_alloc | combine(ethereum_balances) }}"
      config: "{{ ethereum_config }}"
      extraData: "0x{{ '00' * 32 }}{{ ethereum_signers | join }}{{ '00' * 65 }}"
      gasLimit: "{{ ethereum_gas_limit }}"
      difficulty: "0x1"
      baseFeePerGas: "0x3b9aca00"
      coinbase: "0x{{ '00' * 20 }}"
      mixHash: "0x{{ '00' * 32 }}"
      parentHash: "0x{{ '00' * 32 }}"
      nonce: "0x0000000000000000"
      number: "0x0"
      gasUsed: "0x0"
      timestamp: "0x5f5e1000"
    merge: []
    data: "{{ ethereum_home }}/{{ ethereum_block_store }}"
    replace: "{{ ethereum_replace_genesis }}"
    mode: "0644"

- name: Read the signers from the genesis
  slurp:
    path: "{{ ethereum_home }}/genesis.json"
  register: ethereum_began

# A signer cannot seal again until half of the signers have sealed a block.
- name: Check that more than half of the signers are present
  assert:
    that: >-
      ethereum_nodes | map(attribute='ethereum_node.address') | map('regex_replace', '^0x', '') | select('in', ethereum_sealers)
      | list | length * 2 > ethereum_sealers_count | float
    fail_msg: half of the accounts that seal this chain are lost, so the chain has stalled; restore their keys with ethereum_account
    quiet: true

# A running node rereads the peer list periodically.
- name: Write the peer list
  copy:
    content: "{{ ethereum_peers | map('regex_replace', '$', '\n') | join }}"
    dest: "{{ ethereum_home }}/peers"
    mode: "0644"

- name: Configure the firewall
  when: ethereum_firewall | bool
  block:
    # `firewall` finds the rules of former sources by the task's name and file, so keep both.
    - name: Open the node's ports
      firewall:
        ports: "{{ ethereum_p2p_port }}"
        sources: "{{ ethereum_peer_sources }}"

    - name: Open the JSON-RPC port
      firewall:
        ports: "{{ ethereum_client_ports }}"
      when: ethereum_client_ports | length > 0

- name: Start the node
  import_tasks: unit.yaml
  when: not ethereum_waits_for_wave

- name: Check the nodes
  include_tasks: check.yaml
  when: not ethereum_restart_later | bool
