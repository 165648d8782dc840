# Creates the node's key, chain and node list, unless they exist.
- name: Generate the node's key
  command:
    cmd: runuser -u {{ quorum_user }} -- {{ quorum_bootnode_path }} --genkey {{ quorum_data }}/nodekey
    creates: "{{ quorum_data }}/nodekey"
  register: quorum_key

- name: Check whether the node's ID has been saved
  stat:
    path: "{{ quorum_data }}/nodekey.id"
  register: quorum_id_file

- name: Save the node's ID
  include_tasks: id.yaml
  when: quorum_key is changed or not quorum_id_file.stat.exists

- name: Read the node's id
  slurp:
    path: "{{ quorum_data }}/nodekey.id"
  register: quorum_id

- name: Record the node's peer URL
  set_fact:
    quorum_enode: enode://{{ quorum_own_key }}@{{ quorum_address }}:{{ quorum_p2p_port }}?discport=0&raftport={{ quorum_raft_port }}

- name: Wait until the expected number of nodes has registered
  assert:
    that: quorum_nodes | map('extract', hostvars) | selectattr('quorum_enode', 'defined') | list | length >= quorum_expected | int
    fail_msg: not all of the {{ quorum_expected }} nodes expected have registered; a cluster would start without the others
    quiet: true
  when: quorum_old | length == 0

- name: Create the genesis block
  command:
    cmd: runuser -u {{ quorum_user }} -- {{ quorum_path }} --datadir {{ quorum_data }} init {{ quorum_home }}/genesis.json
    creates: "{{ quorum_data }}/geth/chaindata"

- name: Write the list of nodes
  copy:
    content: "{{ quorum_kept_list if quorum_kept_list and not quorum_joins and not quorum_joined.stat.exists else lookup('template', 'static-nodes.json.j2') }}"
    dest: "{{ quorum_data }}/static-nodes.json"
    owner: "{{ quorum_user }}"
    group: "{{ quorum_user }}"
    mode: "0644"
