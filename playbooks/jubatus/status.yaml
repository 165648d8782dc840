# Lists the cluster's servers, proxies and supervisors that are registered in ZooKeeper.
- name: Find the ensemble
  hosts: zookeeper
  gather_facts: false
  tasks:
    - name: Determine the servers' addresses
      include_role:
        name: zookeeper
        tasks_from: seat

- name: Status of the Jubatus cluster
  hosts: jubatus
  gather_facts: false
  tasks:
    - name: Show the registered processes
      include_role:
        name: jubatus
        tasks_from: status
