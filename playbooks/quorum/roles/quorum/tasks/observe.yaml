- name: Check the requested state
  assert:
    that: quorum_state in ['present', 'absent']
    fail_msg: set quorum_state to present or absent
    quiet: true

- name: Look for the node's log, chain and key
  stat:
    path: "{{ quorum_data }}/{{ item }}"
    get_checksum: false
  loop: "{{ quorum_part_paths }}"
  register: quorum_parts

- name: Record whether the node has been a member
  set_fact:
    quorum_is_member: "{{ quorum_parts.results | map(attribute='stat.exists') | list is all }}"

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
  when: quorum_is_member

- name: Record the node's RPC address
  set_fact:
    quorum_seat: "{{ quorum_client_address }}:{{ quorum_rpc_port }}"
    quorum_url: "{{ quorum_running_rpc }}"
    quorum_node:
      state: "{{ quorum_state }}"
      id: "{{ quorum_key_file.content | default('') | b64decode | trim }}"
      address: "{{ quorum_address }}"
      raft_port: "{{ quorum_raft_port }}"
      is_joining: "{{ quorum_unfinished.stat.exists and quorum_has_key and not quorum_has_log }}"

- name: Read the initial node list
  slurp:
    path: "{{ quorum_data }}/static-nodes.json"
  register: quorum_list_file
  when: quorum_is_member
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
  when: quorum_is_member

# The retries outlast an election, during which all nodes would otherwise be updated together.
- name: Check whether the node is in service
  uri:
    url: "{{ quorum_url }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_leader, params: []}
    timeout: 5
  register: quorum_serving
  until: quorum_serving.json.error is not defined or quorum_serving.attempts > 5
  retries: 6
  delay: 1
  check_mode: false
  changed_when: false
  failed_when: false
  when: quorum_restart_later | bool and quorum_is_member

- name: List the nodes that are not in this run
  set_fact:
    quorum_missing: "{{ groups['quorum'] | reject('in', ansible_play_hosts) | list }}"

- name: Inspect the nodes that are not in this run
  include_tasks: missing.yaml
  when: quorum_missing | length > 0

- name: Check that a node with missing parts has a cluster to rejoin
  assert:
    that: quorum_old | length > 0
    fail_msg: >-
      {{ inventory_hostname }} has a Raft log but has lost its chain or its key, and no other node has all three. Restore {{ quorum_data }}
      on a majority of the nodes
    quiet: true
  any_errors_fatal: true
  when: quorum_state == 'present' and quorum_has_log

# Otherwise the others would keep counting the node as a voter.
- name: Check that a remaining node can remove this one from the cluster
  assert:
    that: quorum_living | intersect(quorum_remaining) | length > 0
    fail_msg: >-
      none of {{ quorum_remaining | join(', ') }} answers, so {{ inventory_hostname }} cannot be removed from the cluster. Start them first
    quiet: true
  any_errors_fatal: true
  when:
    - quorum_state == 'absent' and quorum_is_member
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
  when: quorum_state == 'present' and quorum_is_member and quorum_roster | selectattr('leads') | list | length > 0

# Raft keeps a member's address and ports in its log, so the others would go on using the old ones.
- name: Check that the node keeps its address and ports
  assert:
    that: quorum_known_endpoint in [[], [quorum_address, quorum_p2p_port | string, quorum_raft_port | string]]
    fail_msg: >-
      the quorum_address, quorum_p2p_port and quorum_raft_port of {{ inventory_hostname }} must stay {{ quorum_known_endpoint | join(', ') }}
      while it is a member. To change them, remove the node with `quorum_state: absent`, and add it again
    quiet: true
  any_errors_fatal: true
  when: quorum_state == 'present' and (quorum_is_member or quorum_node.is_joining)

# Without `raft-id`, geth takes its position in the list of founders as its ID.
- name: Check that the node has its Raft ID
  assert:
    that: quorum_node.id in (quorum_kept_list | from_json)[quorum_own_members[0].id - 1] | default('')
    fail_msg: "{{ inventory_hostname }} has lost its Raft ID. Write {{ quorum_own_members[0].id }} to {{ quorum_home }}/raft-id"
    quiet: true
  when:
    - quorum_state == 'present' and quorum_is_member and not quorum_joined.stat.exists
    - quorum_own_members | length > 0 and quorum_kept_list | length > 0

- name: Check that the cluster supports learners
  assert:
    that: quorum_cluster | selectattr('ip', 'defined') | list | length == 0
    fail_msg: the cluster runs a version before 2.4, which has no learners. Set quorum_learner_first to false
    quiet: true
  any_errors_fatal: true
  when: quorum_state == 'present' and quorum_joins and quorum_learner_first | bool
