# Firewall rules.
- hosts: all
  gather_facts: false
  tasks:
    - name: Open a port in firewalld
      firewalld: {port: 8080/tcp, state: enabled, permanent: true, immediate: true}
    - name: Open a port in the detected firewall
      firewall: {ports: [8081/tcp]}
    - name: Add a ufw rule
      ufw: {rule: allow, port: '8082', proto: tcp}
    - name: Add an iptables rule
      iptables: {chain: INPUT, protocol: tcp, destination_port: '8083', jump: ACCEPT}
