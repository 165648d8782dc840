etcd_cluster: etcd
pg_cluster: pg-shop
pg_version: 17
pg_conf: tiny.yml
pg_packages: [postgresql-17 patroni python3-etcd pgbouncer pgbackrest postgresql-17-repack]
pg_extensions: []
pg_users: [{name: shop, password: shop-password, pgbouncer: true, roles: [dbrole_admin]}]
pg_databases: [{name: shop, owner: shop}]
node_default_packages: ["haproxy,cron,etcd-server,etcd-client"]
node_packages: []

# These need the internet, or the kernel that all test hosts share.
node_uv_env: ""
node_ntp_enabled: false
node_dns_method: none
node_static_network: false
node_firewall_mode: none
node_tune: none
node_kernel_modules: []
node_sysctl_params: {}
