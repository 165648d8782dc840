postgres_etc: /etc/postgresql/{{ postgres_version }}/main
postgres_data: "{{ cluster_system.postgres_data }}"
postgres_unit: "{{ cluster_system.postgres_unit }}"
postgres_seats: "{{ cluster_keepers | map('extract', hostvars) | selectattr('postgres_seat', 'defined') | map(attribute='postgres_seat') | list }}"
# If several servers accept writes, the most recently promoted server is the primary.
postgres_primary: >-
  {{ ((postgres_seats | selectattr('writes') | sort(attribute='timeline', reverse=true) | map(attribute='host') | list)
      + (postgres_seats | selectattr('led') | map(attribute='host') | list)
      + cluster_keepers) | first }}
postgres_packages: "{{ [postgres_package] + ([postgres_contrib_package] if postgres_extensions and postgres_contrib_package else []) }}"
