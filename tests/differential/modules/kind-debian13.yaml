# Debian 13's apt, systemd and account tools.
kind: debian13
once: sh repository.sh
without: [var/lib/apt, var/lib/dpkg]
cases:
  - {_module: apt, name: one, _look: dpkg-query -W one}
  - {_module: apt, name: one, state: absent, purge: true, _look: dpkg-query -W one}
  - {_module: deb822_repository, name: Corp tools_1.2, uris: "file:/srv", suites: ./, enabled: false}
  - {_module: user, name: ann, uid: 4002, groups: adm, _look: id ann}
  - {_module: ansible.posix.sysctl, name: net.ipv4.tcp_syn_retries, value: "4", sysctl_file: /etc/sysctl.d/net.conf}
