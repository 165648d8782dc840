postgresql_version: 17
postgresql_packages: [postgresql-17, postgresql-client-17]
system_packages: [python3-psycopg2, python3-etcd]
apt_repository: []
install_postgresql_repo: false
etcd_installation_method: deb
postgresql_databases: [{db: shop, encoding: UTF8, lc_collate: en_US.UTF-8, lc_ctype: en_US.UTF-8, owner: shop}]
postgresql_users: [{name: shop, password: shop-password, flags: LOGIN, role: ""}]

# These need the internet, or the kernel that all test hosts share.
netdata_install: false
ntp_enabled: false
swap_file_create: false
sysctl_set: false
huge_pages_auto_conf: false
disable_thp: false
patroni_watchdog_mode: "off"
