- name: Determine the server's address
  include_tasks: seat.yaml

# If this host's own entry differs from the inventory, a play or role variable overrides it, and would override the others too.
- name: Check that the inventory describes the members that are not in this run
  assert:
    that:
      - ensemble_unresolved | length == 0
      - "ensemble_inventory[inventory_hostname] | default({}) == {'server': zookeeper_server, 'client': zookeeper_client}"
    fail_msg: >-
      the id, address and ports of {{ zookeeper_missing | join(', ') }} cannot be taken from the inventory. Set them there without
      using facts, or run the playbook on all hosts of the group `zookeeper`
    quiet: true
  any_errors_fatal: true
  when: zookeeper_missing | length > 0

- name: Install ZooKeeper
  package:
    name: "{{ zookeeper_package }}"

- name: Install the upstream release
  include_tasks: unpack.yaml
  when: zookeeper_archive | length > 0

- name: Create the data directory
  file:
    path: "{{ zookeeper_data }}"
    state: directory
    owner: zookeeper
    group: zookeeper
    mode: "0750"

- name: Write the server ID
  copy:
    content: "{{ zookeeper_id }}\n"
    dest: "{{ zookeeper_data }}/myid"
    owner: zookeeper
    group: zookeeper
    mode: "0644"

- name: Write zoo.cfg
  template:
    src: zoo.cfg.j2
    dest: /etc/zookeeper/conf/zoo.cfg
    mode: "0644"

- name: Open the server's ports
  firewall:
    ports: "{{ zookeeper_ports }}"
  when: zookeeper_firewall

- name: Run the server under systemd, restarting one host at a time
  systemd_unit:
    name: zookeeper
    unit:
      Description: ZooKeeper server
      Wants: network-online.target
      After: network-online.target
    service:
      User: zookeeper
      ExecStart: >-
        /usr/bin/java -Xmx{{ zookeeper_heap }} -cp /etc/zookeeper/conf:{{ zookeeper_system.jars }}
        org.apache.zookeeper.server.quorum.QuorumPeerMain /etc/zookeeper/conf/zoo.cfg
      Restart: always
      RestartSec: 2
      SuccessExitStatus: 143
    install:
      WantedBy: multi-user.target
    watch:
      - /etc/zookeeper/conf/zoo.cfg
      - "{{ zookeeper_data }}/myid"
  throttle: 1

- name: Wait until the ensemble has a leader
  include_tasks: elected.yaml
