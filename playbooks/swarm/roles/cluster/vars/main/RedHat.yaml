# Names and paths on RHEL 9 and related systems. Docker, PostgreSQL and GlusterFS come from upstream: docs.docker.com/engine/install/rhel,
# www.postgresql.org/download/linux/redhat, and the CentOS Storage SIG, docs.gluster.org.
cluster_redhat:
  repositories:
    - name: docker-ce-stable
      baseurl: https://download.docker.com/linux/rhel/{{ ansible_facts.distribution_major_version }}/$basearch/stable
      gpgkey: https://download.docker.com/linux/rhel/gpg
    - name: pgdg{{ postgres_version }}
      baseurl: "{{ cluster_pgdg }}/{{ postgres_version }}/redhat/rhel-{{ ansible_facts.distribution_major_version }}-$basearch"
      gpgkey: "{{ cluster_pgdg_key }}"
    # Pgpool-II
    - name: pgdg-common
      baseurl: "{{ cluster_pgdg }}/common/redhat/rhel-{{ ansible_facts.distribution_major_version }}-$basearch"
      gpgkey: "{{ cluster_pgdg_key }}"
    - name: centos-gluster11
      metalink: https://mirrors.centos.org/metalink?repo=centos-storage-sig-gluster-11-{{ ansible_facts.distribution_major_version }}-stream&arch=$basearch
      gpgkey: https://www.centos.org/keys/RPM-GPG-KEY-CentOS-SIG-Storage
  docker: docker-ce
  gluster: glusterfs-server
  gluster_client: glusterfs-fuse
  postgres: postgresql{{ postgres_version }}-server
  postgres_contrib: postgresql{{ postgres_version }}-contrib
  postgres_client: postgresql{{ postgres_version }}
  postgres_programs: /usr/pgsql-{{ postgres_version }}/bin
  postgres_data: /var/lib/pgsql/{{ postgres_version }}/data
  postgres_unit: postgresql-{{ postgres_version }}
  postgres_enabled: true
  pgpool: pgpool-II
  pgpool_program: /usr/bin/pgpool
  pgpool_unit: pgpool-II
  pgpool_settings: /etc/pgpool-II
  pgpool_etc: /etc/pgpool-II
  pgpool_run: /run/pgpool-II
  pgpool_log: /var/log/pgpool-II
  arping: iputils
  arping_path: /usr/sbin
cluster_pgdg: https://download.postgresql.org/pub/repos/yum
cluster_pgdg_key: "{{ cluster_pgdg }}/keys/PGDG-RPM-GPG-KEY-{{ 'AARCH64-' if ansible_facts.architecture == 'aarch64' else '' }}RHEL"
