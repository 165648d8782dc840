# started, stopped (the named cluster's servers alone) or absent
jubatus_state: started

# Which servers, and the cluster's name.
jubatus_type: classifier
jubatus_name: demo

# What the servers are to do, as `jubaconfig` takes it.
jubatus_config:
  method: AROW
  parameter: {regularization_weight: 1.0}
  converter:
    string_rules: [{key: "*", type: space, sample_weight: bin, global_weight: bin}]
    num_rules: [{key: "*", type: num}]

# Jubatus' programs: a folder of this machine; empty where the hosts have them already. Where they are on the hosts.
jubatus_programs: ""
jubatus_path: /usr/local/bin

# More environment variables for the programs, such as LD_LIBRARY_PATH.
jubatus_environment: {}

# What starts the cluster's servers: systemd, or jubactl through the supervisors.
jubatus_launcher: systemd
# The network interface of servers that jubactl starts; if empty, they register under the host's first address.
jubatus_interface: ""

jubatus_user: jubatus
jubatus_home: /var/lib/jubatus

# Where others reach this host; one server runs for every port.
jubatus_address: "{{ private_ip | default(ansible_host) | default(inventory_hostname) }}"
jubatus_ports: [9199]
jubatus_proxy_port: 9190
jubatus_visor_port: 9198

# The ensemble: `host:port,host:port`.
jubatus_zookeeper: "{{ ensemble_members | map(attribute='client') | join(',') }}"

# Open these ports in the host's firewall.
jubatus_firewall: true

# How many seconds the programs may take to register.
jubatus_timeout: 60
