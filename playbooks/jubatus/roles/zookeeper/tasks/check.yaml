- name: Determine the server's address
  include_tasks: seat.yaml

- name: Check that there is a leader
  include_tasks: elected.yaml

- name: Describe the server
  set_fact:
    zookeeper_summary: >-
      {{ inventory_hostname }}: ZooKeeper {{ zookeeper_said.json.version.split('-') | first }}, {{ zookeeper_said.json.server_stats.server_state }},
      clients {{ zookeeper_said.json.server_stats.num_alive_client_connections }},
      transaction 0x{{ '%x' | format(zookeeper_said.json.server_stats.last_processed_zxid) }}

- name: Show the servers
  debug:
    msg: |-
      {% for node in ansible_play_hosts | map('extract', hostvars) | selectattr('zookeeper_summary', 'defined') %}
      {{ node.zookeeper_summary }}
      {% endfor %}
  run_once: true

- name: Write a test znode through one server
  znode:
    hosts: 127.0.0.1:{{ zookeeper_client_port }}
    name: /checked
    value: "{{ now(utc=true).isoformat() }}"
    state: present
  run_once: true
  changed_when: false

- name: Read the test znode from every server
  znode:
    hosts: 127.0.0.1:{{ zookeeper_client_port }}
    name: /checked
    op: wait
    timeout: 10
  register: zookeeper_read

- name: Check that all servers return the same value
  assert:
    that: >-
      ansible_play_hosts | map('extract', hostvars) | selectattr('zookeeper_read', 'defined')
      | map(attribute='zookeeper_read.value') | unique | list | length == 1
    fail_msg: the servers return different values
    quiet: true

- name: Remove the test znode
  znode:
    hosts: 127.0.0.1:{{ zookeeper_client_port }}
    name: /checked
    state: absent
  run_once: true
  changed_when: false
