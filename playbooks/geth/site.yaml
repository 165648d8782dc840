# Deploys geth on Kubernetes, one environment per host of the `geth` group; see README.md in this directory.
- name: Run geth on Kubernetes
  hosts: geth
  gather_facts: false
  roles:
    - geth
