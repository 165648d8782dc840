# Three servers. Set their addresses, the application's image, and a secret.
#   engine plan  -i inventory/swarm.yaml
#   engine apply -i inventory/swarm.yaml
swarm:
  vars:
    ansible_user: ubuntu
    stack_image: registry.example.com/app:1
    # The source of the components' passwords: a long random string, encrypted by `engine vault encrypt-string -J -p -n cluster_secret`.
    # cluster_secret: !vault |
    # For database clients outside the cluster: an unused address in the servers' network, and their interface on that network.
    # pgpool_virtual_ip: 10.0.0.49
    # pgpool_interface: eth0
  hosts:
    swarm-0:
      ansible_host: 203.0.113.40
      private_ip: 10.0.0.40
    swarm-1:
      ansible_host: 203.0.113.41
      private_ip: 10.0.0.41
    swarm-2:
      ansible_host: 203.0.113.42
      private_ip: 10.0.0.42
