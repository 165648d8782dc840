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
    restart_on_change: "{{ zookeeper_restart_now }}"
    # The first servers of an ensemble cannot be ready before the others have started.
    ready_url: "{{ zookeeper_admin if zookeeper_must_serve | default(false) else omit }}"
    ready_pattern: "{{ zookeeper_serving_pattern if zookeeper_must_serve | default(false) else omit }}"
    ready_timeout: "{{ zookeeper_timeout }}"
  throttle: 1
  register: zookeeper_unit
