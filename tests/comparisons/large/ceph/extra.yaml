yes_i_know: true
ceph_origin: distro
ceph_mgr_packages: [ceph-mgr]
dashboard_enabled: false
ntp_service_enabled: false
configure_firewall: false
