# ZooKeeper nodes.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create a node
      znode: {hosts: '127.0.0.1:2181', name: /mode, value: active, state: present}
