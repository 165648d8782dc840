# started, stopped (only the servers of the named cluster) or absent
jubatus_state: started

# The server type and the cluster's name.
jubatus_type: classifier
jubatus_name: demo

# The server configuration, in the format of `jubaconfig`.
jubatus_config:
  method: AROW
  parameter: {regularization_weight: 1.0}
  converter:
    string_rules: [{key: "*", type: space, sample_weight: bin, global_weight: bin}]
    num_rules: [{key: "*", type: num}]

# The controller directory with the Jubatus binaries (empty if already installed), and their directory on the hosts.
jubatus_programs: ""
jubatus_path: /usr/local/bin

# Extra environment variables for the binaries, such as LD_LIBRARY_PATH.
jubatus_environment: {}

# The launcher for the cluster's servers: systemd, or jubactl through the supervisors.
jubatus_launcher: systemd
# The network interface of servers that jubactl starts; if empty, they register under the host's first address.
jubatus_interface: ""

jubatus_user: jubatus
jubatus_home: /var/lib/jubatus

# The address and ports that others connect to. One server runs per port.
jubatus_address: "{{ private_ip | default(ansible_host) | default(inventory_hostname) }}"
jubatus_ports: [9199]
jubatus_proxy_port: 9190
jubatus_visor_port: 9198

# The ensemble: `host:port,host:port`.
jubatus_zookeeper: "{{ ensemble_members | map(attribute='client') | join(',') }}"

# Restrict the ports of the servers and the supervisor to the cluster's hosts, even if no firewall runs.
jubatus_firewall: true
# The other addresses and networks that may connect to the proxy, or `[any]`. There is no default: an open proxy lets everybody clear the
# model, and a closed one would cut off the clients of an existing cluster.
jubatus_clients:

# Seconds to wait for the processes to register.
jubatus_timeout: 60
