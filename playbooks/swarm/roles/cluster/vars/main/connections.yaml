# Every Pgpool process keeps `max_pool` connections to a database server, and every host runs a Pgpool.

# Connections for health checks, administrators and superusers.
cluster_spare_connections: 20
# A fixed limit, because changing it restarts the database: three hosts with 100 clients each.
cluster_usual_connections: "{{ 300 + cluster_spare_connections }}"
cluster_connections_per_client: "{{ [cluster_hosts | length, 1] | max * pgpool_settings.max_pool | default(1) | int }}"
cluster_connection_share: >-
  {{ [(postgres_settings.max_connections | default(cluster_usual_connections) | int - cluster_spare_connections)
      // cluster_connections_per_client | int, 1] | max }}
cluster_needed_connections: >-
  {{ pgpool_settings.num_init_children | default(pgpool_connections) | int * cluster_connections_per_client | int + cluster_spare_connections }}
