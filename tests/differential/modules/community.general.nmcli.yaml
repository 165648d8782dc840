packages: [podman, busybox-static, network-manager, rsync]
once: |
  mkdir -p /etc/NetworkManager/conf.d; printf '[keyfile]\nunmanaged-devices=*\n' >/etc/NetworkManager/conf.d/none.conf; systemctl restart NetworkManager; sleep 1
before: |
  for name in x parent; do nmcli connection delete $name; done
# nmcli sometimes prints a stored secret as empty.
look: |
  for try in 1 2 3; do nmcli -s -t connection show x; done | sort -u | grep -vE 'uuid|timestamp' | grep -vE ':(|-1|no|0|default|unknown)?$'
without: [etc/NetworkManager, run/NetworkManager, var/lib/NetworkManager, var/lib/containers, root/.nmcli-history]
cases:
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, autoconnect: false, ip4: [10.9.0.5/24, 10.9.0.6/24], gw4: 10.9.0.1}
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, ip4: 10.9.0.5/24, dns4: [10.9.0.2, 10.9.0.3], dns4_search: [a.example], dns4_options: [rotate], dns4_ignore_auto: true, routes4: ["10.8.0.0/24 10.9.0.7"], route_metric4: 50, never_default4: true, may_fail4: false}
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, method4: auto, dhcp_client_id: me, gw4_ignore_auto: true, routing_rules4: ["priority 5 from 10.9.0.0/24 table 7"], mtu: 1400, mac: "02:00:00:00:00:07", zone: public}
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, method4: disabled, ip6: ["fd00::5/64"], gw6: "fd00::1", dns6: ["fd00::2"], dns6_search: [b.example], dns6_options: [rotate], dns6_ignore_auto: true, routes6: ["fd01::/64 fd00::7"], route_metric6: 60, gw6_ignore_auto: true, ip_privacy6: prefer-temp-addr, addr_gen_mode6: stable-privacy}
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, method6: disabled, method4: auto, autoconnect_priority: 5, autoconnect_retries: 3, conn_reload: true}
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, ip4: 10.9.0.5/24, routes4_extended: [{ip: 10.8.0.0/24, next_hop: 10.9.0.7, metric: 5, table: 9, onlink: true}], routes6_extended: [{ip: "fd01::/64", next_hop: "fd00::7", metric: 6}]}
  - {conn_name: x, type: bond, ifname: bond7, state: present, mode: active-backup, miimon: 100, downdelay: 200, updelay: 200, primary: eth7, fail_over_mac: active, ip4: 10.9.0.5/24}
  - {conn_name: x, type: bond, ifname: bond7, state: present, mode: 802.3ad, xmit_hash_policy: layer3+4, method4: disabled}
  - {conn_name: x, type: bond, ifname: bond7, state: present, mode: balance-rr, arp_interval: 100, arp_ip_target: 10.9.0.1, method4: disabled}
  - {conn_name: x, type: bond-slave, ifname: eth7, master: bond7, state: present}
  - {conn_name: x, type: ethernet, ifname: eth7, master: br7, slave_type: bridge, state: present}
  - {conn_name: x, type: bridge, ifname: br7, state: present, stp: true, priority: 100, forwarddelay: 5, hellotime: 3, maxage: 20, ageingtime: 200, method4: disabled}
  - {conn_name: x, type: bridge-slave, ifname: eth7, master: br7, state: present, path_cost: 50, slavepriority: 20, hairpin: true}
  - {conn_name: x, type: team, ifname: team7, state: present, runner: activebackup, runner_hwaddr_policy: same_all, method4: disabled}
  - {conn_name: x, type: team, ifname: team7, state: present, runner: lacp, runner_fast_rate: true, method4: disabled}
  - {conn_name: x, type: team-slave, ifname: eth7, master: team7, state: present}
  - {conn_name: x, type: vlan, ifname: vlan7, state: present, vlanid: 7, vlandev: eth7, flags: "1", ingress: "1:2", egress: "3:4", method4: disabled}
  - {conn_name: x, type: vxlan, ifname: vxlan7, state: present, vxlan_id: 7, vxlan_local: 10.9.0.1, vxlan_remote: 10.9.0.2, method4: disabled}
  - {conn_name: x, type: gre, ifname: gre7, state: present, ip_tunnel_dev: eth7, ip_tunnel_local: 10.9.0.1, ip_tunnel_remote: 10.9.0.2, ip_tunnel_input_key: "5", ip_tunnel_output_key: "6", method4: disabled}
  - {conn_name: x, type: sit, ifname: sit7, state: present, ip_tunnel_dev: eth7, ip_tunnel_local: 10.9.0.1, ip_tunnel_remote: 10.9.0.2, method4: disabled}
  - {conn_name: x, type: macvlan, ifname: mac7, state: present, macvlan: {mode: 2, parent: eth7, promiscuous: true, tap: false}, method4: disabled}
  - {conn_name: x, type: dummy, ifname: dum7, state: present, ip4: 10.9.0.5/24}
  - {conn_name: x, type: loopback, ifname: lo, state: present, ip4: 10.9.0.5/32}
  - {conn_name: x, type: vrf, ifname: vrf7, state: present, table: 7, method4: disabled}
  - {conn_name: x, type: infiniband, ifname: ib7, state: present, transport_mode: connected, infiniband_mac: "80:00:02:08:fe:80:00:00:00:00:00:00:00:02:c9:03:00:00:00:01", method4: disabled}
  - {conn_name: x, type: wifi, ifname: wlan7, state: present, ssid: home, wifi: {hidden: true, mode: infrastructure}, wifi_sec: {key-mgmt: wpa-psk, psk: secretword}}
  - {conn_name: x, type: gsm, ifname: cdc7, state: present, gsm: {apn: my.apn, username: me, password: pw, pin: "1234"}}
  - {conn_name: x, type: wireguard, ifname: wg7, state: present, wireguard: {listen-port: 51820, private-key: "YAnz5TF+lXXJte14tji3zlMNq+hd2rYUIgJBgB3fBmk=", mtu: 1380}, ip4: 10.9.0.5/24}
  - {conn_name: x, type: vpn, ifname: "", state: present, vpn: {service-type: org.freedesktop.NetworkManager.l2tp, gateway: vpn.example, user: me, password-flags: 2, permissions: root}, autoconnect: false}
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, sriov: {total-vfs: 4}, method4: disabled}
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, ip4: 10.9.0.5/24, _before: "nmcli connection add type ethernet con-name x ifname eth7 ipv4.method manual ipv4.addresses 10.9.0.9/24 ipv4.dns 10.9.0.2"}
  - {conn_name: x, state: absent, _before: "nmcli connection add type ethernet con-name x ifname eth7"}
  - {conn_name: x, state: absent}
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, ip4: nonsense}
  - {conn_name: x, type: ethernet, ifname: eth7, state: present, ignore_unsupported_suboptions: true, wifi: {none: 1}, method4: disabled}
