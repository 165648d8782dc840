# ZooKeeper and Jubatus on three QEMU virtual machines on this computer, without root: see engine/docs/machines.md.
# On Linux, `cargo build --release` builds a mock, which needs the names of Jubatus's programs:
#   (cd target/*-linux-gnu/release && for name in jubavisor jubaclassifier jubaclassifier_proxy; do ln -sf jubatus $name; done)
#   engine apply -i inventory/jubatus-vms.yaml
#   engine machines destroy -i inventory/jubatus-vms.yaml
plugin: machines
machines:
  - name: juba
    count: 3
    groups: [zookeeper, jubatus]
    image: debian-12
    # The proxy of juba-0 is at 127.0.0.1:9190, that of juba-1 at 9191, and so on.
    ports:
      - {guest: 9190}
    vars:
      # For Jubatus itself, or on macOS, pass -e jubatus_programs=DIRECTORY
      jubatus_programs: "{{ inventory_dir }}/../target/{{ machine_arch }}-unknown-linux-gnu/release"
      # Only this computer can reach the machines.
      jubatus_clients: [any]
      # Emulated machines are slow.
      zookeeper_timeout: 600
      jubatus_timeout: 300
      ansible_timeout: 60
