# Verifies that the ensemble is consistent and that the cluster responds.
- name: Check the ZooKeeper ensemble
  hosts: zookeeper
  gather_facts: false
  tasks:
    - name: Check the servers
      include_role:
        name: zookeeper
        tasks_from: check

- name: Check the Jubatus cluster
  hosts: jubatus
  gather_facts: false
  tasks:
    - name: Check the registrations
      include_role:
        name: jubatus
        tasks_from: check
