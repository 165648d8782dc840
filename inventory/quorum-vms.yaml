# Quorum on three QEMU virtual machines on this computer, without root: see engine/docs/machines.md.
#   engine apply -i inventory/quorum-vms.yaml
#   engine machines destroy -i inventory/quorum-vms.yaml
plugin: machines
machines:
  - name: quorum
    count: 3
    groups: [quorum]
    image: debian-13
    # The JSON-RPC port of quorum-0 is http://127.0.0.1:22000, that of quorum-1 is 22001, and so on.
    ports:
      - {guest: 22000}
    vars:
      # The mocks that `cargo build --release` builds on Linux. For GoQuorum, or on macOS, pass -e quorum_build=DIRECTORY
      quorum_build: "{{ inventory_dir }}/../target/{{ machine_arch }}-unknown-linux-gnu/release"
      quorum_binary: "{{ quorum_build }}/geth"
      quorum_bootnode_binary: "{{ quorum_build }}/bootnode"
      # A forwarded port cannot reach the guest's loopback. Every user of this computer can then change the cluster.
      quorum_rpc_address: 0.0.0.0
      # Emulated machines are slow.
      quorum_timeout: 300
      ansible_timeout: 60
