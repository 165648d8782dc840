- name: Record the server's address and ports
  set_fact:
    zookeeper_server: server.{{ zookeeper_id }}={{ zookeeper_address }}:{{ zookeeper_peer_port }}:{{ zookeeper_election_port }}
    zookeeper_seat: "{{ zookeeper_address }}"
    zookeeper_status_url: "{{ zookeeper_admin }}"
    zookeeper_client: "{{ zookeeper_address }}:{{ zookeeper_client_port }}"
