# Four QEMU virtual machines on this computer, without root: see engine/docs/machines.md.
#   engine apply -i inventory/vms.yaml
#   engine machines destroy -i inventory/vms.yaml
plugin: machines
machines:
  - name: loom
    count: 4
    groups: [loom]
    image: debian-13
    memory: 768M
    # The RPC port of loom-0 is http://127.0.0.1:16657, that of loom-1 is 16658, and so on. The proxy ports start at 17657.
    ports:
      - {guest: 46657, host: 16657}
      - {guest: 46658, host: 17657}
    vars:
      # The mock that `cargo build --release` builds on Linux. On macOS, pass a Linux build: -e loom_binary=PATH
      loom_binary: "{{ inventory_dir }}/../target/{{ machine_arch }}-unknown-linux-gnu/release/loom"
      # Emulated machines are slow.
      loom_timeout: 300
      ansible_timeout: 60
