- name: Remove the unit
  systemd_unit:
    name: loom
    state: absent
  when: not loom_local | bool

- name: Stop the process
  command: "{{ loom_home | quote }}/node stop"
  args:
    removes: "{{ loom_home }}/node"
  when: loom_local | bool

- name: Remove the firewall rules
  firewall:
    ports: "{{ [loom_p2p_port] + loom_client_ports }}"
    sources: "{{ [loom_peer_sources, 'any'] | flatten }}"
    state: absent
  when: loom_firewall | bool and not loom_local | bool

- name: Remove the node's directory and keys
  file:
    path: "{{ loom_home }}"
    state: absent
  when: not loom_shared_home

- name: Remove the node's files from the working directory
  file:
    path: "{{ loom_home }}/{{ item }}"
    state: absent
  loop: "{{ loom_files }}"
  when: loom_shared_home

- name: Remove the binary
  file:
    path: "{{ loom_path }}"
    state: absent

- name: Remove the node's user
  user:
    name: "{{ loom_user }}"
    state: absent
  when: not loom_local | bool and not loom_shared_user

- name: Record that the node is removed
  set_fact:
    loom_removed: true

# It holds the keys of every node, including those that are not in this run.
- name: Remove the parent directory of all nodes
  file:
    path: "{{ loom_root }}"
    state: absent
  run_once: true
  when:
    - loom_local | bool and loom_root is defined
    - loom_nodes | map('extract', hostvars) | rejectattr('loom_removed', 'defined') | list | length == 0
