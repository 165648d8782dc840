postgres_etc: /etc/postgresql/{{ postgres_version }}/main
postgres_data: "{{ cluster_system.postgres_data }}"
postgres_unit: "{{ cluster_system.postgres_unit }}"
postgres_drop_in: /etc/systemd/system/{{ postgres_unit }}.service.d/fence.conf
postgres_timeline_check: /usr/local/sbin/postgresql-check-timeline
postgres_seats: "{{ cluster_keepers | map('extract', hostvars) | selectattr('postgres_seat', 'defined') | map(attribute='postgres_seat') | list }}"
# If several servers accept writes, or none does, the most recently promoted server is the primary.
postgres_newest_first: "{{ postgres_seats | sort(attribute='timeline', reverse=true) }}"
postgres_primary: >-
  {{ (postgres_newest_first | selectattr('writes') | map(attribute='host') | list
      + postgres_newest_first | selectattr('led') | map(attribute='host') | list
      + cluster_keepers) | first }}
postgres_running_standbys: "{{ postgres_seats | selectattr('follows') | selectattr('runs') | map(attribute='host') | list }}"
# A running primary restarts after its standbys, which need limits that are at least as high as the primary's. A stopped one starts first.
postgres_turns: >-
  {{ ((postgres_running_standbys if hostvars[postgres_primary].postgres_seat.writes else []) + [postgres_primary] + cluster_keepers)
     | unique | select('in', ansible_play_hosts) | list }}
# The arguments are the primary's address and the standby's name. The WAL receiver ignores connect_timeout.
postgres_conninfo: >-
  host=%s port={{ postgres_port }} tcp_user_timeout=10000 user=replicator passfile={{ postgres_etc }}/replication.pass application_name=%s
# The roles and the database are created before the first standby can confirm them.
postgres_without_standbys:
  options: -c synchronous_commit=local
postgres_packages: "{{ [postgres_package] + ([postgres_contrib_package] if postgres_extensions and postgres_contrib_package else []) }}"
# The limit never falls by itself, because a standby does not start with a lower limit than the primary had.
postgres_max_connections: >-
  {{ ([cluster_usual_connections, cluster_needed_connections] + postgres_seats | map(attribute='connections', default=0) | list) | map('int') | max }}
