- name: Check the requested state
  assert:
    that: quorum_state in ['present', 'absent']
    fail_msg: set quorum_state to present or absent
    quiet: true

- name: Check whether the node has been a member
  stat:
    path: "{{ quorum_data }}/raft-wal"
  register: quorum_started

- name: Check whether the node joined an existing cluster
  stat:
    path: "{{ quorum_home }}/raft-id"
  register: quorum_joined

- name: Check whether a join was interrupted
  stat:
    path: "{{ quorum_home }}/joining"
  register: quorum_unfinished

- name: Read the node's public key
  slurp:
    path: "{{ quorum_data }}/nodekey.id"
  register: quorum_key_file
  failed_when: false

# After a change to the RPC settings, the node answers at the previous address until it restarts.
- name: Read the running node's command line # noqa: command-instead-of-module
  shell: tr '\0' ' ' <"/proc/$(systemctl show --property MainPID --value quorum)/cmdline"
  register: quorum_process
  check_mode: false
  changed_when: false
  failed_when: false
  when: quorum_started.stat.exists

- name: Record the node's RPC address
  set_fact:
    quorum_seat: "{{ quorum_client_address }}:{{ quorum_rpc_port }}"
    quorum_url: "{{ quorum_running_rpc }}"
    quorum_node:
      state: "{{ quorum_state }}"
      id: "{{ quorum_key_file.content | default('') | b64decode | trim }}"
      address: "{{ quorum_address }}"
      raft_port: "{{ quorum_raft_port }}"
      is_joining: "{{ quorum_unfinished.stat.exists }}"

- name: Read the node's genesis
  genesis:
    path: "{{ quorum_home }}/genesis.json"
    data: "{{ quorum_data }}/geth/chaindata"
    state: own
    part: "{{ lookup('template', 'genesis.json.j2') }}"
  register: quorum_genesis

- name: Read the initial node list
  slurp:
    path: "{{ quorum_data }}/static-nodes.json"
  register: quorum_list_file
  when: quorum_started.stat.exists
  failed_when: false

# This request is read-only, so it also runs during a plan.
- name: Request the member list from the node
  uri:
    url: "{{ quorum_url }}"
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
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_leader, params: []}
    timeout: 5
  register: quorum_serving
  check_mode: false
  changed_when: false
  failed_when: false
  when: quorum_restart_later | bool and quorum_started.stat.exists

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

- name: Compare the members with the inventory
  set_fact:
    quorum_roster: "{{ quorum_compared }}"

# The inventory may be incomplete, so a running member is never removed unless its host is marked as absent.
- name: Check that every running member is in the inventory
  assert:
    that: quorum_strangers | length == 0
    fail_msg: >-
      the cluster has members that are not in the group `quorum` and may be running: {{ quorum_strangers | join(', ') }}. Add their hosts
      to the group, with `quorum_state: absent` to remove them
    quiet: true
  vars:
    quorum_strangers: "{{ quorum_roster | selectattr('status', 'equalto', 'unknown') | selectattr('active') | map(attribute='address') | list }}"
  any_errors_fatal: true
  when: quorum_survivors | length > 0 and quorum_missing | length == 0

- name: Check that the node is still a member
  assert:
    that: quorum_own_members | length > 0
    fail_msg: >-
      {{ inventory_hostname }} has been removed from the cluster, and its Raft ID cannot be used again. To rejoin, apply with
      `quorum_state: absent` for this host, and then without it
    quiet: true
  when: quorum_state == 'present' and quorum_started.stat.exists and quorum_roster | selectattr('leads') | list | length > 0

- name: Check that the cluster supports learners
  assert:
    that: quorum_cluster | selectattr('ip', 'defined') | list | length == 0
    fail_msg: the cluster runs a version before 2.4, which has no learners. Set quorum_learner_first to false
    quiet: true
  any_errors_fatal: true
  when: quorum_state == 'present' and quorum_joins and quorum_learner_first | bool
