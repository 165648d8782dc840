# Four hosts, as in Loom's guide for a multi-node cluster. Set their addresses and the location of the binary.
#   engine plan  -i inventory/loom.yaml
#   engine apply -i inventory/loom.yaml
loom:
  vars:
    ansible_user: ubuntu
    # The binary on the controller. Alternatively, set loom_url and loom_checksum.
    loom_binary: "{{ inventory_dir }}/../loom"
  hosts:
    loom-0:
      ansible_host: 203.0.113.10
      private_ip: 10.0.0.10
    loom-1:
      ansible_host: 203.0.113.11
      private_ip: 10.0.0.11
    loom-2:
      ansible_host: 203.0.113.12
      private_ip: 10.0.0.12
    loom-3:
      ansible_host: 203.0.113.13
      private_ip: 10.0.0.13
