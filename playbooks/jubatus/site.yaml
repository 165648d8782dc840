# Deploys Jubatus on a ZooKeeper ensemble (groups `zookeeper` and `jubatus`); see README.md in this directory.
- name: ZooKeeper ensemble
  hosts: zookeeper
  become: true
  gather_subset: ["!all"]
  roles:
    - zookeeper

- name: Jubatus cluster
  hosts: jubatus
  become: true
  gather_facts: false
  roles:
    - jubatus
