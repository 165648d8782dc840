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

- name: Install the programs
  binary:
    path: "{{ item.path }}"
    src: "{{ item.src }}"
  loop:
    - {path: "{{ quorum_path }}", src: "{{ quorum_binary }}"}
    - {path: "{{ quorum_bootnode_path }}", src: "{{ quorum_bootnode_binary }}"}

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
    quorum_enode: enode://{{ quorum_id.content | b64decode | trim }}@{{ quorum_address }}:{{ quorum_p2p_port }}?discport=0&raftport={{ quorum_raft_port }}

- name: Wait until the expected number of nodes has registered
  assert:
    that: quorum_nodes | map('extract', hostvars) | selectattr('quorum_enode', 'defined') | list | length >= quorum_expected | int
    fail_msg: not all of the {{ quorum_expected }} nodes expected have registered; a cluster would start without the others
    quiet: true
  when: quorum_old | length == 0

- name: Write the chain's original genesis
  copy:
    content: "{{ quorum_kept_genesis or lookup('template', 'genesis.json.j2') }}"
    dest: "{{ quorum_home }}/genesis.json"
    owner: "{{ quorum_user }}"
    group: "{{ quorum_user }}"
    mode: "0644"

- name: Create the genesis block
  command:
    cmd: runuser -u {{ quorum_user }} -- {{ quorum_path }} --datadir {{ quorum_data }} init {{ quorum_home }}/genesis.json
    creates: "{{ quorum_data }}/geth/chaindata"

- name: Join the cluster
  include_tasks: join.yaml
  when: quorum_joins and not quorum_joined.stat.exists

- name: Write the list of nodes
  copy:
    content: "{{ quorum_kept_list if quorum_kept_list and not quorum_joins and not quorum_joined.stat.exists else lookup('template', 'static-nodes.json.j2') }}"
    dest: "{{ quorum_data }}/static-nodes.json"
    owner: "{{ quorum_user }}"
    group: "{{ quorum_user }}"
    mode: "0644"

- name: Read the assigned Raft ID
  slurp:
    path: "{{ quorum_home }}/raft-id"
  register: quorum_raft_id
  when: quorum_joins or quorum_joined.stat.exists

- name: Open the node's ports
  firewall:
    ports: "{{ quorum_ports }}"
  when: quorum_firewall

# A node that is not in service has nothing to lose, and may need the restart to recover.
- name: Run the node
  import_tasks: unit.yaml
  vars:
    quorum_restart_now: "{{ quorum_serving.json.result is not defined }}"

- name: Register in the catalog
  include_tasks: register.yaml
  when: quorum_catalog | length > 0

- name: Wait until the node reports a leader
  uri:
    url: "{{ quorum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_leader, params: []}
  register: quorum_leader
  until: quorum_leader.json.result is defined
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: false

- name: Promote a learner to a voter
  include_tasks: promote.yaml
  when: quorum_learns
