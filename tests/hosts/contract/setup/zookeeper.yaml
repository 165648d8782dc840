# A standalone ZooKeeper server.
- hosts: all
  gather_facts: false
  tasks:
    - name: Start ZooKeeper
      command: systemd-run -q /usr/share/zookeeper/bin/zkServer.sh start-foreground
    - name: Wait until it serves requests
      znode: {hosts: '127.0.0.1:2181', name: /zookeeper, op: list}
      register: listed
      until: listed is succeeded
      retries: 30
      delay: 1
