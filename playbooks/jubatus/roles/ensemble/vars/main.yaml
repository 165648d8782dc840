# The members of the ZooKeeper ensemble, for the roles `zookeeper` and `jubatus`.

# Each member's line in zoo.cfg and its address for clients, according to the inventory. `hostvars` has no role defaults, so those of the
# role `zookeeper` are repeated here. A variable that cannot be evaluated without the host's facts gives an empty entry.
ensemble_inventory: >-
  {%- set members = {} -%}
  {%- for host in groups['zookeeper'] -%}
  {%- set member = hostvars[host] -%}
  {%- set declared = member.keys() | list -%}
  {%- set address = ['zookeeper_address', 'private_ip', 'ansible_host', 'inventory_hostname'] | select('in', declared) | first -%}
  {%- set unresolved = [] -%}
  {%- for name in [address, 'zookeeper_id', 'zookeeper_client_port', 'zookeeper_peer_port', 'zookeeper_election_port'] -%}
  {%- if name in declared and member[name] is undefined -%}{%- set _ = unresolved.append(name) -%}{%- endif -%}
  {%- endfor -%}
  {%- if member.zookeeper_state | default('present') == 'present' -%}
  {%- set _ = members.update({host: {} if unresolved else {
        'server': 'server.' ~ member.zookeeper_id | default(loop.index) ~ '=' ~ member[address]
                  ~ ':' ~ member.zookeeper_peer_port | default(2888) ~ ':' ~ member.zookeeper_election_port | default(3888),
        'client': member[address] ~ ':' ~ member.zookeeper_client_port | default(2181)}}) -%}
  {%- endif -%}
  {%- endfor -%}
  {{ members }}

# The same as a list in the order of the group, with the values that hosts in this run computed for themselves.
ensemble_members: >-
  {%- set members = [] -%}
  {%- for host, entry in ensemble_inventory.items() -%}
  {%- set _ = members.append({'host': host, 'server': hostvars[host].zookeeper_server | default(entry.server) | default(''),
                              'client': hostvars[host].zookeeper_client | default(entry.client) | default('')}) -%}
  {%- endfor -%}
  {{ members }}

ensemble_unresolved: "{{ ensemble_members | rejectattr('server') | map(attribute='host') | list }}"

# The addresses of each group's hosts. Hosts that are marked as `absent` are included, because they take part until they are removed.
ensemble_addresses: >-
  {%- set addresses = {'zookeeper': [], 'jubatus': []} -%}
  {%- for group in addresses -%}
  {%- for member in groups[group] | default([]) | map('extract', hostvars) -%}
  {%- set declared = member[group ~ '_address'] | default(member.private_ip) | default(member.ansible_host) | default(member.inventory_hostname) -%}
  {%- set _ = addresses[group].append(member[group ~ '_seat'] | default(declared)) -%}
  {%- endfor -%}
  {%- endfor -%}
  {{ addresses }}
ensemble_ip_pattern: '[0-9.]+$|.*:'
# The same, with each host name replaced by its IP addresses.
ensemble_sources: >-
  {%- set sources = {} -%}
  {%- for group, addresses in ensemble_addresses.items() -%}
  {%- set resolved = ensemble_resolved.results | default([]) | selectattr('item', 'in', addresses)
                     | map(attribute='ansible_facts.getent_ahosts') | map('list') | flatten -%}
  {%- set _ = sources.update({group: (addresses | select('match', ensemble_ip_pattern) | list + resolved) | unique | sort}) -%}
  {%- endfor -%}
  {{ sources }}
