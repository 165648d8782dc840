# The Docker Swarm cluster on three QEMU virtual machines on this computer, without root: see engine/docs/machines.md.
#   engine apply -i inventory/swarm-vms.yaml
#   engine machines destroy -i inventory/swarm-vms.yaml
plugin: machines
machines:
  - name: swarm
    count: 3
    groups: [swarm]
    # Debian 13 lacks PostgreSQL 15.
    image: debian-12
    cpus: 2
    memory: 2G
    # The application on swarm-0 is https://127.0.0.1:8443, on swarm-1 it is 8444, and so on. The certificate is self-signed.
    ports:
      - {guest: 443, host: 8443}
    vars:
      stack_image: nginx:stable
      stack_port: 80
      # The first apply generates this file. Keep it as long as the machines.
      cluster_secret: "{{ lookup('password', inventory_dir ~ '/.swarm-vms.secret length=40') }}"
      # Emulated machines are slow.
      cluster_timeout: 900
      ansible_timeout: 60
