postgres_etc: /etc/postgresql/{{ postgres_version }}/main
postgres_data: "{{ cluster_system.postgres_data }}"
postgres_unit: "{{ cluster_system.postgres_unit }}"
postgres_drop_in: /etc/systemd/system/{{ postgres_unit }}.service.d/fence.conf
postgres_timeline_check: /usr/local/sbin/postgresql-check-timeline
postgres_seats: "{{ cluster_keepers | map('extract', hostvars) | selectattr('postgres_seat', 'defined') | map(attribute='postgres_seat') | list }}"
# If several servers accept writes, the most recently promoted server is the primary.
postgres_primary: >-
  {{ ((postgres_seats | selectattr('writes') | sort(attribute='timeline', reverse=true) | map(attribute='host') | list)
      + (postgres_seats | selectattr('led') | map(attribute='host') | list)
      + cluster_keepers) | first }}
postgres_packages: "{{ [postgres_package] + ([postgres_contrib_package] if postgres_extensions and postgres_contrib_package else []) }}"
# The limit never falls by itself, because a standby does not start with a lower limit than the primary had.
postgres_max_connections: >-
  {{ ([cluster_usual_connections, cluster_needed_connections] + postgres_seats | map(attribute='connections', default=0) | list) | map('int') | max }}
