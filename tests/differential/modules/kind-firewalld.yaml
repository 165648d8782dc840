# firewalld with a history, running and then stopped. The cases build on each other.
kind: firewalld
look: |
  firewall-cmd --get-active-zones; firewall-cmd --list-ports; grep -E 'target|<(port|service|interface|source) ' /etc/firewalld/zones/*.xml
without: [etc/firewalld]
cases:
  - {<<: &saved {_module: ansible.posix.firewalld, permanent: true, state: enabled}, interface: eth7, zone: dmz, immediate: true}
  - {<<: *saved, port: 7001/tcp, immediate: true}
  - {<<: *saved, port: 7000/tcp, permanent: false, state: disabled, timeout: 60}
  - {<<: *saved, zone: dmz, target: "%%REJECT%%"}
  - {<<: *saved, zone: dmz, target: DROP, permanent: false}
  - {<<: *saved, zone: dmz}
  - {<<: *saved, service: dhcpv6-client, state: disabled, _before: systemctl stop firewalld}
  - {<<: *saved, port: 81/tcp, immediate: true}
  - {<<: *saved, port: 81/tcp, immediate: true, offline: true}
