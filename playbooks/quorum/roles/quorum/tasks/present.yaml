- name: Create the node's user
  user:
    name: "{{ quorum_user }}"
    system: true
    home: "{{ quorum_home }}"
    create_home: false
    shell: /usr/sbin/nologin

- name: Create the node's directories
  file:
    path: "{{ item }}"
    state: directory
    owner: "{{ quorum_user }}"
    group: "{{ quorum_user }}"
    mode: "0750"
  loop: ["{{ quorum_home }}", "{{ quorum_data }}"]

- name: Write the genesis
  genesis:
    path: "{{ quorum_home }}/genesis.json"
    founders: quorum
    part: "{{ quorum_base_genesis }}"
    merge: []
    set:
      config.chainId: "{{ quorum_network_id }}"
      gasLimit: "{{ quorum_gas_limit }}"
      alloc: "{{ quorum_alloc }}"
    replace: "{{ quorum_replace_genesis }}"
    data: "{{ quorum_data }}/geth/chaindata"
    identity: ["{{ quorum_home }}/raft-id", "{{ quorum_data }}/static-nodes.json", "{{ quorum_data }}/nodekey.id"]
    removal_hint: "set `quorum_state: absent` for its host and apply"
    owner: "{{ quorum_user }}"
    group: "{{ quorum_user }}"
    mode: "0644"

- name: Configure the firewall
  when: quorum_firewall | bool
  block:
    - name: Look for nft
      stat:
        path: /usr/sbin/nft
        get_checksum: false
      register: quorum_nft

    # Without a running firewall, only nft can restrict a port. Debian's cloud images have neither it nor package lists.
    - name: Install nftables
      package:
        name: nftables
        update_cache: true
      when: not quorum_nft.stat.exists

    # `firewall` finds the rules of former sources by the task's name and file, so keep both.
    - name: Open the node's ports
      firewall:
        ports: "{{ quorum_peer_ports }}"
        sources: "{{ quorum_peer_sources }}"

    - name: Open the JSON-RPC port
      firewall:
        ports: "{{ quorum_client_ports }}"
      when: quorum_client_ports | length > 0

# Only this role runs it.
- name: Install bootnode
  binary:
    path: "{{ quorum_bootnode_path }}"
    src: "{{ quorum_bootnode_binary }}"

# A node that is not in service has nothing to lose, and may need the update to recover.
- name: Prepare a node that does not wait for its wave
  when: not quorum_is_serving
  block:
    - name: Hold back the other nodes until this one is healthy
      set_fact:
        quorum_is_unproven: true

    - name: Install the program
      import_tasks: program.yaml

# New nodes start later, one at a time.
- name: Start a founding or existing member
  when: not quorum_joins
  block:
    - name: Initialise the node
      include_tasks: init.yaml

    - name: Start the node
      include_tasks: run.yaml
