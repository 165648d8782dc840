- name: Take the node out of the cluster
  uri:
    url: "{{ quorum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: raft_removePeer, params: ["{{ item.raftId }}"]}
  loop: >-
    {{ quorum_at_own_address if quorum_remaining and quorum_living | difference([inventory_hostname]) else [] }}
  loop_control:
    label: "{{ item.raftId }}"
  delegate_to: "{{ quorum_gateway }}"
  throttle: 1
  register: quorum_taken_out
  until: quorum_taken_out.json.error is not defined
  retries: "{{ quorum_timeout }}"
  delay: 1
  changed_when: true

- name: Query the catalog
  uri:
    url: "{{ quorum_catalog }}/v1/catalog/service/{{ quorum_service }}"
  register: quorum_entries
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

- name: Close the ports
  firewall:
    ports: "{{ quorum_ports }}"
    state: closed
  when: quorum_firewall

- name: Remove the node's directory, key, chain and binaries
  file:
    path: "{{ item }}"
    state: absent
  loop: "{{ [quorum_home, quorum_path, quorum_bootnode_path] + ([quorum_backends] if quorum_backends else []) }}"

- name: Remove the node's user
  user:
    name: "{{ quorum_user }}"
    state: absent
