- name: Remove the unit
  systemd_unit:
    name: ethereum
    state: absent

- name: Remove the firewall rules
  firewall:
    ports: "{{ [ethereum_p2p_port] + ethereum_client_ports }}"
    sources: "{{ [ethereum_peer_sources, 'any'] | flatten }}"
    state: absent
  when: ethereum_firewall | bool

- name: Remove the node's directory, keys, chain and client
  file:
    path: "{{ item }}"
    state: absent
  loop: ["{{ ethereum_home }}", "{{ ethereum_path }}"]

- name: Remove the node's user
  user:
    name: "{{ ethereum_user }}"
    state: absent
