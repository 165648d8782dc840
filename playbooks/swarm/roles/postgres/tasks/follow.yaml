# Pgpool's failover script changes the same line with ALTER SYSTEM. A standby that searched for a primary by itself could find a former
# one, and would then confirm its writes.
- name: Point the standby at the primary
  lineinfile:
    path: "{{ postgres_data }}/postgresql.auto.conf"
    regexp: ^primary_conninfo =
    line: primary_conninfo = '{{ postgres_conninfo | format(cluster_addresses[postgres_primary], inventory_hostname) }}'
    create: true
    owner: postgres
    group: postgres
    mode: "0600"
  notify: Reload PostgreSQL
