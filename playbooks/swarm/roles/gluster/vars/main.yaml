# Gluster uses one port of this range for each brick.
gluster_ports: [24007/tcp, 49152-60999/tcp]
gluster_home: /var/lib/glusterd
gluster_known: >-
  {{ cluster_keepers | map('extract', hostvars) | selectattr('gluster_seen.stat', 'defined') | selectattr('gluster_seen.stat.exists')
     | map(attribute='inventory_hostname') | list }}
gluster_returns: "{{ gluster_known | length > 0 and not gluster_seen.stat.exists }}"
gluster_incomplete_marker: "{{ gluster_home }}/incomplete-brick"
gluster_is_incomplete: "{{ cluster_keeps and (gluster_returns or gluster_marker.stat.exists) }}"
# The host that runs cluster-wide commands.
gluster_first: "{{ (gluster_known + cluster_keepers) | first }}"
gluster_servers: "{{ cluster_keepers | map('extract', cluster_addresses) | list }}"
gluster_source: "{{ 'localhost' if cluster_keeps else gluster_servers | first }}:/{{ gluster_volume }}"
gluster_options: "_netdev,{{ 'x-systemd.requires=glusterd.service' if cluster_keeps else 'backup-volfile-servers=' ~ gluster_servers[1:] | join(':') }}"
# The volume's details as reported by another host.
gluster_host_ids: "{{ dict(gluster_told.stdout | regex_findall('<brick uuid=\"([^\"]+)\">([^/<]+):/') | map('reverse') | map('list')) }}"
# Fails unless every brick is connected and has nothing left to heal. A count can miss files that are found while it is taken, so it is
# repeated. Each `heal` may descend only one level of directories.
gluster_heal_check: |
  for attempt in 1 2; do
    counts=$(gluster volume heal {{ gluster_volume }} info summary | grep '^Total Number of entries:')
    if [ -z "$counts" ] || echo "$counts" | grep -v ': 0$'; then
      gluster volume heal {{ gluster_volume }}
      exit 1
    fi
  done
