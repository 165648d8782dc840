kolla_base_distro: debian
network_interface: host0
neutron_external_interface: host0
kolla_internal_vip_address: 192.0.2.1
docker_registry: 127.0.0.1:5000
set_sysctl: false
