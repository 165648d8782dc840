# Arch Linux packages.
- hosts: all
  gather_facts: false
  tasks:
    - name: Install a package
      pacman: {name: web}
