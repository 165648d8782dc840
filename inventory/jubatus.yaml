# Three hosts that run both a ZooKeeper ensemble and a Jubatus cluster. Set their addresses and the location of the binaries.
#   engine plan  -i inventory/jubatus.yaml
#   engine apply -i inventory/jubatus.yaml
zookeeper:
  hosts:
    juba-0:
      ansible_host: 203.0.113.30
      private_ip: 10.0.0.30
    juba-1:
      ansible_host: 203.0.113.31
      private_ip: 10.0.0.31
    juba-2:
      ansible_host: 203.0.113.32
      private_ip: 10.0.0.32
jubatus:
  vars:
    jubatus_name: demo
    # These addresses may connect to the proxy, and so train or clear the model.
    jubatus_clients: [10.0.0.0/24]
    # A controller directory with jubaclassifier and jubaclassifier_proxy. Omit it if the hosts already have them.
    jubatus_programs: "{{ inventory_dir }}/.."
  children:
    zookeeper:
all:
  vars:
    ansible_user: ubuntu
