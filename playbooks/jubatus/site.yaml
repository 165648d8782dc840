# Deploys Jubatus on a ZooKeeper ensemble (groups `zookeeper` and `jubatus`); see README.md in this directory.

# This comes first, because a plan cannot know which processes run after a package is installed.
- name: Jubatus processes
  hosts: jubatus
  become: true
  gather_facts: false
  tasks:
    - name: Check the settings before ZooKeeper changes
      include_role:
        name: jubatus
        tasks_from: require_clients

    - name: Find the processes that are not running
      include_role:
        name: jubatus
        tasks_from: observe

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
