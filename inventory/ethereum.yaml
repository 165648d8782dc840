# Three hosts. Set their addresses, and build the client archive: playbooks/ethereum/pack ethereumjs.tar.gz
#   engine plan  -i inventory/ethereum.yaml
#   engine apply -i inventory/ethereum.yaml
ethereum:
  vars:
    ansible_user: ubuntu
    ethereum_client: "{{ inventory_dir }}/../ethereumjs.tar.gz"
  hosts:
    ethereum-0:
      ansible_host: 203.0.113.40
      private_ip: 10.0.0.40
      # Each host's account key. A host that is rebuilt without it can no longer seal. Encrypt it: ansible-vault encrypt_string
      # ethereum_account: !vault …
    ethereum-1:
      ansible_host: 203.0.113.41
      private_ip: 10.0.0.41
    ethereum-2:
      ansible_host: 203.0.113.42
      private_ip: 10.0.0.42
