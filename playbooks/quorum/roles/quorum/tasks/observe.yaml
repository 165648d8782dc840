- name: Check whether the node has been a member
  stat:
    path: "{{ quorum_data }}/raft-wal"
  register: quorum_started

- name: Check whether the node joined an existing cluster
  stat:
    path: "{{ quorum_home }}/raft-id"
  register: quorum_joined

- name: Read the node's genesis
  slurp:
    path: "{{ quorum_home }}/genesis.json"
  register: quorum_genesis_file
  when: quorum_started.stat.exists
  failed_when: false

- name: Read the initial node list
  slurp:
    path: "{{ quorum_data }}/static-nodes.json"
  register: quorum_list_file
  when: quorum_started.stat.exists
  failed_when: false

# This request is read-only, so it also runs during a plan.
- name: Request the member list from the node
  uri:
    url: "{{ quorum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
    timeout: 5
  register: quorum_members
  check_mode: false
  changed_when: false
  failed_when: false
  when: quorum_started.stat.exists

- name: Check whether the node is in service
  uri:
    url: "{{ quorum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_leader, params: []}
    timeout: 5
  register: quorum_serving
  check_mode: false
  changed_when: false
  failed_when: false
  when: quorum_restart_later and quorum_started.stat.exists

- name: Record the node's RPC address
  set_fact:
    quorum_seat: "{{ quorum_address }}:{{ quorum_rpc_port }}"

- name: List the nodes that are not in this run
  set_fact:
    quorum_missing: "{{ groups['quorum'] | reject('in', ansible_play_hosts) | list }}"

- name: Inspect the nodes that are not in this run
  include_tasks: missing.yaml
  when: quorum_missing | length > 0

# Otherwise the others would keep counting the node as a voter.
- name: Check that a remaining node can remove this one from the cluster
  assert:
    that: quorum_living | intersect(quorum_remaining) | length > 0
    fail_msg: >-
      none of {{ quorum_remaining | join(', ') }} answers, so {{ inventory_hostname }} cannot be removed from the cluster. Start them first
    quiet: true
  any_errors_fatal: true
  when:
    - quorum_state == 'absent' and quorum_started.stat.exists
    - quorum_remaining | intersect(quorum_old + quorum_uninspected) | length > 0
