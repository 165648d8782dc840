- hosts: all
  vars:
    manage_aide: false  # asks for a fact that hosts without lsb-release lack
    sshd_kex_algorithms: [curve25519-sha256]  # the default needs OpenSSH 9.9
  roles: [konstruktoid.hardening]
