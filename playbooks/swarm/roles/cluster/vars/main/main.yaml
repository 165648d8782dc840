# Names specific to the host's OS family: see Debian.yaml and RedHat.yaml in this directory.
cluster_system: "{{ {'Debian': cluster_debian, 'RedHat': cluster_redhat}[ansible_facts.os_family] }}"
cluster_hosts: >-
  {{ groups['swarm'] | map('extract', hostvars) | rejectattr('cluster_state', 'defined') | map(attribute='inventory_hostname') | list
     + groups['swarm'] | map('extract', hostvars) | selectattr('cluster_state', 'defined') | selectattr('cluster_state', 'equalto', 'present')
       | map(attribute='inventory_hostname') | list }}
cluster_addresses: >-
  {%- set all = {} -%}
  {%- for host in groups['swarm'] -%}
  {%- set _ = all.update({host: hostvars[host].cluster_address | default(hostvars[host].private_ip) | default(hostvars[host].ansible_host) | default(host)}) -%}
  {%- endfor -%}
  {{ all }}
cluster_keeps: "{{ inventory_hostname in cluster_keepers }}"
cluster_needs_nft: "{{ cluster_firewall | bool and not cluster_nft.stat.exists }}"
# The packages that the roles install on a Debian-family host.
cluster_packages: >-
  {{ [swarm_package, gluster_client_package, pgpool_package, 'postgresql-client-' ~ postgres_version, 'openssl']
     + (['nftables'] if cluster_needs_nft else [])
     + ([cluster_system.arping] if pgpool_virtual_ip else []) + ([gluster_package] + postgres_packages if cluster_keeps else []) }}
cluster_in_run: "{{ cluster_hosts | select('in', ansible_play_hosts) | list }}"
# Keepers that are not in this run, and those of them that can be inspected by delegation.
cluster_missing_keepers: "{{ cluster_keepers | select('in', cluster_missing) | list }}"
cluster_reachable_keepers: "{{ cluster_probed.results | selectattr('ansible_facts', 'defined') | map(attribute='item') | list }}"
cluster_unreachable_keepers: "{{ cluster_missing_keepers | reject('in', cluster_reachable_keepers) | list }}"
# Hosts that are not in this run and whose address depends on their facts. `cluster_addresses` would fall back to another address.
cluster_unresolved: >-
  {%- set unresolved = [] -%}
  {%- for host in cluster_missing if host not in cluster_reachable_keepers -%}
  {%- set address = ['cluster_address', 'private_ip', 'ansible_host', 'inventory_hostname'] | select('in', hostvars[host].keys() | list) | first -%}
  {%- if hostvars[host][address] is undefined -%}{%- set _ = unresolved.append(host) -%}{%- endif -%}
  {%- endfor -%}
  {{ unresolved }}
postgres_replication_password: "{{ (cluster_secret ~ ' replication') | hash('sha256') }}"
postgres_pool_password: "{{ (cluster_secret ~ ' pool') | hash('sha256') }}"
# A manager of the existing swarm, or the host that initializes a new swarm.
swarm_first: >-
  {{ (cluster_keepers | map('extract', hostvars) | selectattr('swarm_seen.stat', 'defined') | selectattr('swarm_seen.stat.exists')
      | map(attribute='inventory_hostname') | list + cluster_keepers | intersect(cluster_hosts)) | first }}
