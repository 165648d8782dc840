- name: A tunnel between two sites
  hosts: all
  become: true
  tasks:
    - name: Install WireGuard
      apt: {name: [wireguard-tools, iptables]}
    - name: Key
      shell: umask 077; wg genkey > /etc/wireguard/private.key
      args: {creates: /etc/wireguard/private.key}
    - name: Tunnel
      copy:
        dest: /etc/wireguard/wg0.conf
        mode: "0600"
        content: |
          [Interface]
          Address = 10.9.0.1/24
          ListenPort = 51820
          PostUp = wg set %i private-key /etc/wireguard/private.key
      notify: restart tunnel
    - name: Forward packets
      sysctl: {name: net.ipv4.ip_forward, value: "1", sysctl_file: /etc/sysctl.d/70-tunnel.conf}
    - name: At boot
      systemd: {name: wg-quick@wg0, enabled: true}
  handlers:
    - name: restart tunnel
      systemd: {name: wg-quick@wg0, state: restarted}
