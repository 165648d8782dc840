# Compares the cluster's members with the inventory. Before 2.4, a member had no `role`, and `hostname` was called `ip`. Before 2.5, it
# had no `nodeActive`.

# The hosts that this run removes, including unreachable ones. `-e quorum_state=absent` also applies to hosts that --limit excludes, but
# does not remove them.
quorum_leaving: >-
  {%- set leaving = [] -%}
  {%- for host in groups['quorum'] if host in ansible_play_hosts_all -%}
  {%- if hostvars[host].quorum_node.state | default(hostvars[host].quorum_state) | default('present') == 'absent' -%}
  {%- set _ = leaving.append(host) -%}
  {%- endif -%}
  {%- endfor -%}
  {{ leaving }}
quorum_remaining: "{{ groups['quorum'] | reject('in', quorum_leaving) | list }}"
# The hosts on which the cluster continues. If there are none, the run removes the whole cluster.
quorum_survivors: "{{ quorum_remaining | select('in', quorum_old + quorum_uninspected + ansible_play_hosts_all) | list }}"

# The responding nodes, best first for changing the membership: a learner may not, and a node that is cut off or has no leader
# cannot. A former leader that is cut off still reports itself as the minter.
quorum_gateways: >-
  {%- set ranked = [] -%}
  {%- for host in quorum_living -%}
  {%- set members = hostvars[host].quorum_members.json.result -%}
  {%- set learners = members | selectattr('role', 'defined') | selectattr('role', 'equalto', 'learner') | list -%}
  {%- set has_leader = 'minter' in members | map(attribute='role', default='minter') | list -%}
  {%- set voters = members | rejectattr('raftId', 'in', learners | map(attribute='raftId') | list) | map(attribute='nodeActive', default=true) | list -%}
  {%- set is_learner = hostvars[host].quorum_node.address in learners | map(attribute='hostname') | list -%}
  {%- set is_cut_off = voters | select | list | length * 2 <= voters | length -%}
  {%- set rank = (8 if is_learner else 0) + (4 if is_cut_off else 0) + (0 if has_leader else 2) + (1 if host in quorum_leaving else 0) -%}
  {%- set _ = ranked.append({'host': host, 'rank': rank}) -%}
  {%- endfor -%}
  {{ ranked | sort(attribute='rank') | map(attribute='host') | list }}
quorum_gateway: "{{ quorum_gateways | first }}"
# Only a node that stays can confirm that another has left. By then, the new nodes have joined.
quorum_witness: >-
  {{ (quorum_gateways | select('in', quorum_remaining) | list + quorum_survivors | select('in', ansible_play_hosts) | list + quorum_survivors) | first }}
quorum_cluster: "{{ hostvars[quorum_gateway].quorum_members.json.result if quorum_living else [] }}"

# Each member with its inventory host, and its `status`:
#   kept     it stays
#   leaving  its host is marked as absent
#   wiped    its host has lost the Raft log, the chain or the key, so it must rejoin with a new ID
#   unknown  no host of the inventory has its key or address
quorum_compared: >-
  {%- set compared = [] -%}
  {%- for member in quorum_cluster | sort(attribute='raftId') -%}
  {%- set address = member.hostname | default(member.ip) -%}
  {%- set by_key, by_address = [], [] -%}
  {%- for host in groups['quorum'] -%}
  {%- set node = hostvars[host].quorum_node -%}
  {%- if node.id == member.nodeId -%}{%- set _ = by_key.append(host) -%}{%- endif -%}
  {%- if node.address == address and node.raft_port | int in [0, member.raftPort] -%}{%- set _ = by_address.append(host) -%}{%- endif -%}
  {%- endfor -%}
  {%- set host = (by_key + by_address | reject('in', quorum_leaving) | list + by_address + ['']) | first -%}
  {%- set resumes = by_key and hostvars[host].quorum_node.is_joining -%}
  {%- set status = 'unknown' if not host else 'leaving' if host in quorum_leaving
        else 'wiped' if host in ansible_play_hosts and host not in quorum_old and not resumes else 'kept' -%}
  {%- set _ = compared.append({'id': member.raftId, 'key': member.nodeId, 'address': address, 'host': host, 'status': status,
                               'endpoint': [address, member.p2pPort | string, member.raftPort | string],
                               'leads': member.role | default('') == 'minter',
                               'active': status != 'wiped' and member.nodeActive | default(not host or host in quorum_living)}) -%}
  {%- endfor -%}
  {{ compared }}

# Stopped members are removed first, because each removal of one lowers the majority that the running members have to reach. A member
# counts as deleted from the inventory only if the run has every node, since a node's key identifies it more reliably than its address.
quorum_stopped_removals: >-
  {{ quorum_roster | rejectattr('active')
     | selectattr('status', 'in', ['leaving', 'wiped'] + ([] if quorum_missing | intersect(quorum_remaining) else ['unknown'])) | list
     if quorum_survivors else [] }}
# The leader is first, while there are still enough voters to finish its removal without it.
quorum_running_removals: >-
  {{ quorum_roster | selectattr('active') | selectattr('status', 'equalto', 'leaving') | sort(attribute='leads', reverse=true)
     if quorum_survivors else [] }}
# The hosts that join. Those that an interrupted run has already added are first, because the majority may depend on them.
quorum_resuming: "{{ quorum_roster | selectattr('status', 'equalto', 'kept') | map(attribute='host') | reject('in', quorum_old + quorum_missing) | list }}"
quorum_joining: "{{ quorum_resuming + quorum_remaining | reject('in', quorum_old + quorum_missing + quorum_resuming) | list if quorum_old else [] }}"

# The latest member list that a task has requested. A node that is not a member returns an empty list.
quorum_listed: "{{ quorum_view.json.result | default([], true) }}"
# Whether each voter of that list is active.
quorum_voters: >-
  {%- set voters = [] -%}
  {%- for member in quorum_listed if member.role | default('') != 'learner' -%}
  {%- set _ = voters.append(member.nodeActive | default(true)) -%}
  {%- endfor -%}
  {{ voters }}
# The addresses of its active members. Before 2.5, only the nodes that did not answer at the start of the run are known to be down.
quorum_active_members: >-
  {%- set active = [] -%}
  {%- set silent = quorum_roster | default([]) | rejectattr('active') | map(attribute='id') | list -%}
  {%- for member in quorum_listed if member.nodeActive | default(member.raftId not in silent) -%}
  {%- set _ = active.append(member.hostname | default(member.ip)) -%}
  {%- endfor -%}
  {{ active }}
# The highest block that a node has reported, or any genesis block if none has answered.
quorum_highest: >-
  {%- set highest = namespace(block={'number': '0x0', 'hash': none}, height=-1) -%}
  {%- for block in quorum_heads.results | selectattr('json.result.number', 'defined') | map(attribute='json.result') -%}
  {%- if block.number | int(base=16) > highest.height -%}
  {%- set highest.block = {'number': block.number, 'hash': block.hash} -%}
  {%- set highest.height = block.number | int(base=16) -%}
  {%- endif -%}
  {%- endfor -%}
  {{ highest.block }}

# The address, peer port and Raft port under which the cluster knows this node. The node's own list has them if no member responds.
quorum_known_endpoint: >-
  {{ (quorum_roster | selectattr('key', 'equalto', quorum_node.id) | map(attribute='endpoint') | list
      + quorum_list_file.content | default('') | b64decode
        | regex_findall('//' ~ quorum_node.id ~ '@([^:]+):([0-9]+)[?][^"]*raftport=([0-9]+)') | map('list') | list + [[]]) | first }}
