pgpool_etc: "{{ cluster_system.pgpool_etc }}"
pgpool_unit: "{{ cluster_system.pgpool_unit }}"
pgpool_openings:
  - ports: ["{{ pgpool_pcp_port }}/tcp", "{{ pgpool_watchdog_port }}/tcp", "{{ pgpool_heartbeat_port }}/udp"]
    sources: "{{ cluster_addresses.values() | list }}"
  - ports: ["{{ pgpool_port }}/tcp"]
    sources: "{{ cluster_addresses.values() | list + [swarm_bridge] + pgpool_clients }}"
pgpool_members_digest: >-
  {{ [cluster_hosts | map('extract', cluster_addresses) | list, cluster_keepers, cluster_secret,
      [postgres_port, pgpool_port, pgpool_watchdog_port, pgpool_heartbeat_port] | map('int') | list] | to_json | hash('sha256') }}
pgpool_joining: >-
  {{ cluster_in_run | map('extract', hostvars) | selectattr('pgpool_members.changed') | map(attribute='inventory_hostname') | list }}
pgpool_waves: "{{ ([pgpool_joining] if pgpool_joining else []) + cluster_in_run | reject('in', pgpool_joining) | batch(1) | list }}"
pgpool_login: --port={{ pgpool_pcp_port }} --username=pgpool --no-password
# During a failover, only the leading Pgpool has the new status. Its address ends the first line of `pcp_watchdog_info`.
pgpool_leader_login: >-
  --host="$(pcp_watchdog_info --host=127.0.0.1 {{ pgpool_login }} | awk 'NR == 1 { print $NF }')" {{ pgpool_login }}
