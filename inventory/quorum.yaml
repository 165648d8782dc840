# Three hosts. Set their addresses and the location of the binaries.
#   engine plan  -i inventory/quorum.yaml
#   engine apply -i inventory/quorum.yaml
quorum:
  vars:
    ansible_user: ubuntu
    # The GoQuorum binaries on the controller.
    quorum_binary: "{{ inventory_dir }}/../geth"
    quorum_bootnode_binary: "{{ inventory_dir }}/../bootnode"
    # By default, geth asks the local router to forward its ports from the internet.
    quorum_options: [--nat, none]
  hosts:
    quorum-0:
      ansible_host: 203.0.113.20
      private_ip: 10.0.0.20
    quorum-1:
      ansible_host: 203.0.113.21
      private_ip: 10.0.0.21
    quorum-2:
      ansible_host: 203.0.113.22
      private_ip: 10.0.0.22
