# GlusterFS peers and volumes.
- hosts: all
  gather_facts: false
  tasks:
    - name: Add a peer
      gluster_peer: {nodes: [10.99.0.2]}
    - name: Create a volume
      gluster_volume: {name: shared, state: present, bricks: [/srv/brick/shared], cluster: [10.99.0.1], force: true}
