# A CometBFT network on four QEMU virtual machines on this computer, without root: see playbooks/cometbft/README.md.
#   engine apply -i inventory/cometbft-vms.yaml -e cometbft_url=URL -e cometbft_checksum=sha256:HEX
#   engine machines destroy -i inventory/cometbft-vms.yaml
plugin: machines
machines:
  - name: cometbft
    count: 4
    groups: [cometbft]
    image: debian-13
    memory: 768M
    vars:
      cometbft_chain: local-1
      # Emulated machines are slow.
      ansible_timeout: 60
