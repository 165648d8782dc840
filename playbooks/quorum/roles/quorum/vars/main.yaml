quorum_data: "{{ quorum_home }}/data"
quorum_rpc: http://127.0.0.1:{{ quorum_rpc_port }}
quorum_ports: "{{ [quorum_p2p_port, quorum_raft_port] + ([] if quorum_rpc_address == '127.0.0.1' else [quorum_rpc_port]) }}"
# The current and future nodes.
quorum_nodes: >-
  {%- set nodes = [] -%}
  {%- for host in groups['quorum'] if hostvars[host].quorum_state | default('present') == 'present' -%}
  {{ nodes.append(host) }}
  {%- endfor -%}
  {{ nodes }}
quorum_in_run: "{{ quorum_nodes | select('in', ansible_play_hosts) | list }}"
# Hosts that this run does not remove. `-e quorum_state=absent` also applies to hosts that are not in the run, but does not remove them.
quorum_remaining: "{{ groups['quorum'] | select('in', quorum_nodes + quorum_missing) | list }}"
# Of the hosts that are not in this run: those that have been members, and those that could not be inspected.
quorum_missing_members: >-
  {{ quorum_missing_started.results | selectattr('stat', 'defined') | selectattr('stat.exists') | map(attribute='item') | list }}
quorum_uninspected: "{{ quorum_missing_started.results | default([]) | rejectattr('stat', 'defined') | map(attribute='item') | list }}"
# Each node's settings according to the inventory. `hostvars` has no role defaults, so they are repeated here.
quorum_inventory: >-
  {%- set nodes = {} -%}
  {%- for host in groups['quorum'] -%}
  {%- set node = hostvars[host] -%}
  {%- set address = node.quorum_address | default(node.private_ip) | default(node.ansible_host) | default(host) -%}
  {%- set port = node.quorum_rpc_port | default(22000) -%}
  {%- set _ = nodes.update({host: {'home': node.quorum_home | default('/var/lib/quorum'), 'rpc': 'http://127.0.0.1:' ~ port,
                                   'endpoint': address ~ ':' ~ port}}) -%}
  {%- endfor -%}
  {{ nodes }}
# The nodes that were members before this run, and those of them that respond.
quorum_old: >-
  {%- set old = [] -%}
  {%- for host in groups['quorum'] if hostvars[host].quorum_started.stat.exists | default(false) -%}
  {{ old.append(host) }}
  {%- endfor -%}
  {{ old }}
quorum_living: >-
  {%- set living = [] -%}
  {%- for host in groups['quorum'] if hostvars[host].quorum_members is defined and (hostvars[host].quorum_members.json | default({})).result | default([]) -%}
  {{ living.append(host) }}
  {%- endfor -%}
  {{ living }}
quorum_gateway: "{{ (quorum_living | select('in', quorum_remaining) | list + quorum_living) | reject('equalto', inventory_hostname) | first }}"
quorum_cluster: "{{ hostvars[quorum_gateway].quorum_members.json.result }}"
# The members at this node's address. Before 2.4, `hostname` was called `ip`.
quorum_at_own_address: >-
  {%- set found = [] -%}
  {%- for member in quorum_cluster if member.hostname | default(member.ip) == quorum_address and member.raftPort == quorum_raft_port -%}
  {%- set _ = found.append(member) -%}
  {%- endfor -%}
  {{ found }}
quorum_is_new: "{{ not quorum_started.stat.exists }}"
quorum_joins: "{{ quorum_is_new and quorum_old | length > 0 }}"
# Whether the node must sync as a learner before it votes. This includes a node whose join was interrupted.
quorum_learns: >-
  {{ quorum_learner_first if quorum_joins else
     quorum_members.json.result | default([]) | selectattr('raftId', 'equalto', quorum_own_id) | map(attribute='role', default='') | list == ['learner'] }}
quorum_own_id: "{{ quorum_raft_id.content | default('') | b64decode | trim | int }}"
# The version that most nodes have is treated as the cluster's original.
quorum_kept_genesis: "{{ quorum_most.genesis }}"
quorum_kept_list: "{{ quorum_most.list }}"
quorum_most: >-
  {%- set most = {'genesis': '', 'list': ''} -%}
  {%- for file in most.keys() | list -%}
  {%- set all = [] -%}
  {%- for host in quorum_old if file == 'genesis' or not hostvars[host].quorum_joined.stat.exists -%}
  {{ all.append((hostvars[host]['quorum_' ~ file ~ '_file'].content | default('')) | b64decode) }}
  {%- endfor -%}
  {%- set count = namespace(best=0) -%}
  {%- for text in all | unique if text -%}
  {%- if all | select('equalto', text) | list | length > count.best -%}
  {%- set count.best = all | select('equalto', text) | list | length -%}
  {%- set _ = most.update({file: text}) -%}
  {%- endif -%}
  {%- endfor -%}
  {%- endfor -%}
  {{ most }}
