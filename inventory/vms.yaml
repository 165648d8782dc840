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
    vars:
      # The mock that `cargo build --release` builds on Linux. On macOS, pass a Linux build: -e loom_binary=PATH
      loom_target: "{{ inventory_dir }}/../target"
      loom_binary: "{{ lookup('first_found', [
          loom_target ~ '/x86_64-unknown-linux-gnu/release/loom', loom_target ~ '/aarch64-unknown-linux-gnu/release/loom'
        ]) }}"
      # Emulated machines are slow.
      loom_timeout: 300
      ansible_timeout: 60
