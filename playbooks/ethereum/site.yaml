# Deploys an Ethereum chain sealed by the hosts of the `ethereum` group; see README.md in this directory.
- name: Ethereum chain
  hosts: ethereum
  become: true
  gather_subset: ["!all"]
  roles:
    - ethereum
