# A private Ethereum chain on three QEMU virtual machines on this computer, without root: see engine/docs/machines.md.
#   playbooks/ethereum/pack ethereumjs.tar.gz
#   engine apply -i inventory/ethereum-vms.yaml
#   engine machines destroy -i inventory/ethereum-vms.yaml
plugin: machines
machines:
  - name: ethereum
    count: 3
    groups: [ethereum]
    image: debian-12
    memory: 1536M
    # The JSON-RPC port of ethereum-0 is http://127.0.0.1:8545, that of ethereum-1 is 8546, and so on.
    ports:
      - {guest: 8545}
    vars:
      ethereum_client: "{{ inventory_dir }}/../ethereumjs.tar.gz"
      # A forwarded port cannot reach the guest's loopback.
      ethereum_rpc_address: 0.0.0.0
      # Emulated machines are slow.
      ethereum_timeout: 900
      ansible_timeout: 60
