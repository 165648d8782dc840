- name: Check that there is a binary to install
  assert:
    that: (loom_binary | length > 0) != (loom_url | length > 0)
    fail_msg: set either loom_binary, a file on the controller, or loom_url
    quiet: true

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

- name: Prepare the firewall
  when: loom_firewall | bool and not loom_local | bool
  block:
    - name: Look for nft
      stat:
        path: /usr/sbin/nft
        get_checksum: false
      register: loom_nft

    # Without a running firewall, only nft can restrict a port. Debian's cloud images have neither it nor package lists.
    - name: Install nftables
      package:
        name: nftables
        update_cache: true
      when: not loom_nft.stat.exists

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

# `loom init` and `loom nodekey` need the program. Any other node gets it in its wave.
- name: Install the program on a new node
  import_tasks: program.yaml
  when: not loom_node.has_blocks or not loom_found.results[3].stat.exists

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
    - loom_has_peer_id
    - not loom_peer_key_file.stat.exists or loom_peer_key_file.stat.ctime > loom_found.results[0].stat.mtime

- name: Generate the node's keys and its own genesis
  command: "{{ loom_as_user }}{{ loom_path | quote }} init"
  args:
    chdir: "{{ loom_home }}"
    creates: "{{ loom_home }}/genesis.json"
  when: not loom_node.has_blocks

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

- name: Check that no node has failed
  assert:
    that: loom_failed | length == 0
    fail_msg: "{{ loom_failed | join(', ') }} failed, and the other nodes need its ID. Fix the failure, or exclude the host with --limit"
    quiet: true

- name: Check the founders of a new chain
  include_tasks: founder_checks.yaml
  when: loom_replace_genesis | bool and loom_holders | length == 0 and loom_has_genesis

# `data` protects a chain that was merged without a record.
- name: Agree on the genesis of the chain and of the contracts
  genesis:
    path: "{{ loom_home }}/{{ item.path }}"
    founders: "{{ loom_group }}"
    merge: ["{{ item.merge }}"]
    key: "{{ item.key }}"
    data: "{{ loom_home }}/{{ loom_block_store }}"
    replace: "{{ loom_replace_genesis }}"
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
    mode: "0644"
  loop:
    - {path: chaindata/config/genesis.json, merge: validators, key: pub_key.value}
    - {path: genesis.json, merge: contracts.*.init.validators, key: pubKey}
  loop_control:
    label: "{{ item.path }}"
  register: loom_genesis

- name: Configure the firewall
  when: loom_firewall | bool and not loom_local | bool
  block:
    # `firewall` finds the rules of former sources by the task's name and file, so keep both.
    - name: Open the node's ports
      firewall:
        ports: "{{ loom_p2p_port }}"
        sources: "{{ loom_peer_sources }}"

    - name: Open the ports for clients
      firewall:
        ports: "{{ loom_client_ports }}"

# This comes before the waves, because the chain may need these nodes while another one restarts.
- name: Start a node that is down
  when: not loom_local | bool and loom_service.status.SubState | default('') != 'running'
  block:
    - name: Update the program and the settings
      import_tasks: settings.yaml

    - name: Start the node
      import_tasks: unit.yaml

    # The others may need their update first, so a timeout is no failure. The check before each restart counts the peers.
    - name: Wait until the node has its peers
      uri:
        url: http://127.0.0.1:{{ loom_rpc_port }}/net_info
      register: loom_after
      until: loom_after.json.result.peers | default([], true) | length >= loom_others | intersect(ansible_play_hosts) | length
      retries: "{{ loom_timeout }}"
      delay: 1
      failed_when: loom_after.status != 200

    - name: Wait for a validator
      import_tasks: catch_up.yaml
      when: loom_after.json.result.peers | default([], true) | length > 0
