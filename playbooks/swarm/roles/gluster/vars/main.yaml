# Gluster uses one port of this range for each brick.
gluster_ports: [24007/tcp, 49152-60999/tcp]
gluster_home: /var/lib/glusterd
gluster_known: >-
  {{ cluster_keepers | map('extract', hostvars) | selectattr('gluster_seen.stat', 'defined') | selectattr('gluster_seen.stat.exists')
     | map(attribute='inventory_hostname') | list }}
# The host that runs cluster-wide commands.
gluster_first: "{{ (gluster_known + cluster_keepers) | first }}"
gluster_servers: "{{ cluster_keepers | map('extract', cluster_addresses) | list }}"
gluster_source: "{{ 'localhost' if cluster_keeps else gluster_servers | first }}:/{{ gluster_volume }}"
gluster_options: "_netdev,{{ 'x-systemd.requires=glusterd.service' if cluster_keeps else 'backup-volfile-servers=' ~ gluster_servers[1:] | join(':') }}"
# The volume's details as reported by another host.
gluster_volume_id: "{{ gluster_told.stdout | regex_search('<id>([^<]+)</id>', '\\1') | first }}"
gluster_host_ids: "{{ dict(gluster_told.stdout | regex_findall('<brick uuid=\"([^\"]+)\">([^/<]+):/') | map('reverse') | map('list')) }}"
# Prints what this host's brick lacks, and fails if that is anything. `heal info` alone lists only the files that GlusterFS has found so far;
# looking at each file through the mount makes it find them.
gluster_heal_check: |
  set -e
  cd {{ gluster_mount | quote }}
  missing=$(find . -exec sh -c 'for path; do
    { [ -e "$0/$path" ] || [ -L "$0/$path" ]; } && { [ -L "$path" ] || [ ! -s "$path" ] || [ -s "$0/$path" ]; } || echo "$path"
  done' {{ gluster_brick | quote }} {} +)
  entries=$(gluster volume heal {{ gluster_volume }} info)
  [ -z "$missing" ] && ! echo "$entries" | grep '^Number of entries: [1-9]' && exit
  echo "$missing" | head
  gluster volume heal {{ gluster_volume }}
  exit 1
