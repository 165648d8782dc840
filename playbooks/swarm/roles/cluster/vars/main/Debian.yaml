# The components' names and paths on Debian-family systems.
cluster_debian:
  repositories: []
  purge: true
  docker: docker.io
  gluster: glusterfs-server
  gluster_client: glusterfs-client
  postgres: postgresql-{{ postgres_version }}
  postgres_client: postgresql-client
  postgres_programs: /usr/lib/postgresql/{{ postgres_version }}/bin
  postgres_data: /var/lib/postgresql/{{ postgres_version }}/main
  postgres_unit: postgresql@{{ postgres_version }}-main
  pgpool: pgpool2
  pgpool_program: /usr/sbin/pgpool
  pgpool_unit: pgpool2
  # The package's own configuration is kept next to the cluster's.
  pgpool_settings: /etc/pgpool2
  pgpool_etc: /etc/pgpool2/cluster
  pgpool_run: /var/run/postgresql
  pgpool_log: /var/log/postgresql
  arping: iputils-arping
  arping_path: /usr/bin
