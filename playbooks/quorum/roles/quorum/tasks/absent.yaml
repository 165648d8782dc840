# The key and the chain are the last means to recover a cluster that has lost its majority.
- name: Verify that the cluster continues without the node
  when: quorum_has_log and quorum_survivors | length > 0
  delegate_to: "{{ quorum_witness }}"
  block:
    - name: Check that the cluster does not list the node
      uri:
        url: "{{ hostvars[quorum_witness].quorum_url }}"
        method: POST
        body_format: json
        body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
      register: quorum_view
      until: >-
        quorum_listed | length > 0 and quorum_node.id not in quorum_listed | map(attribute='nodeId') | list
        and quorum_listed | map(attribute='raftId') | intersect(quorum_own_members | map(attribute='id')) | length == 0
      retries: "{{ quorum_timeout }}"
      delay: 1
      changed_when: false

    - name: Wait until the remaining nodes have a leader
      uri:
        url: "{{ hostvars[quorum_witness].quorum_url }}"
        method: POST
        body_format: json
        body: {jsonrpc: "2.0", id: 1, method: raft_leader, params: []}
      register: quorum_leader
      until: quorum_leader.json.result is defined
      retries: "{{ quorum_timeout }}"
      delay: 1
      changed_when: false

- name: Query the catalog
  uri:
    url: "{{ quorum_catalog }}/v1/catalog/service/{{ quorum_service }}"
  register: quorum_entries
  check_mode: false
  when: quorum_catalog | length > 0

- name: Deregister the node
  uri:
    url: "{{ quorum_catalog }}/v1/catalog/deregister"
    method: PUT
    body_format: json
    body: {Node: "{{ inventory_hostname }}", ServiceID: "{{ quorum_service }}-{{ inventory_hostname }}"}
  changed_when: true
  when: quorum_catalog | length > 0 and quorum_entries.json | selectattr('Node', 'equalto', inventory_hostname) | list | length > 0

- name: Remove the unit
  systemd_unit:
    name: quorum
    state: absent

- name: Remove the firewall rules
  firewall:
    ports: "{{ quorum_peer_ports + quorum_client_ports }}"
    sources: "{{ [quorum_peer_sources, 'any'] | flatten }}"
    state: absent
  when: quorum_firewall | bool

- name: Remove the node's directory, key, chain and binaries
  file:
    path: "{{ item }}"
    state: absent
  loop: "{{ [quorum_home, quorum_path, quorum_bootnode_path] + ([quorum_backends] if quorum_backends else []) }}"

- name: Remove the node's user
  user:
    name: "{{ quorum_user }}"
    state: absent
