quorum_data: "{{ quorum_home }}/data"
# The addresses that mean "all interfaces", and those that only the host itself can reach.
quorum_wildcards: [0.0.0.0, "::"]
quorum_loopbacks: [127.0.0.1, localhost]
quorum_rpc: http://{{ '127.0.0.1' if quorum_rpc_address in quorum_wildcards else quorum_rpc_address }}:{{ quorum_rpc_port }}
quorum_running_rpc: >-
  {%- set found = quorum_process.stdout | default('') | regex_findall(' --rpcaddr ([^ ]+) --rpcport ([0-9]+) ') -%}
  {{ 'http://' ~ ('127.0.0.1' if found[0][0] in quorum_wildcards else found[0][0]) ~ ':' ~ found[0][1] if found else quorum_rpc }}
# The address for load balancers and the catalog.
quorum_client_address: "{{ quorum_address if quorum_rpc_address in quorum_wildcards + quorum_loopbacks else quorum_rpc_address }}"
quorum_peer_ports: ["{{ quorum_p2p_port }}", "{{ quorum_raft_port }}"]
quorum_client_ports: "{{ [] if quorum_rpc_address in quorum_loopbacks else [quorum_rpc_port] }}"
# The Raft log, the chain and the key. A node that lacks one of them is no longer the member that the others know.
quorum_part_paths: [raft-wal, geth/chaindata, nodekey]
quorum_has_log: "{{ quorum_parts.results[0].stat.exists }}"
quorum_has_key: "{{ quorum_parts.results[2].stat.exists }}"
quorum_is_serving: "{{ quorum_serving.json.result is defined }}"
# Each option as one word for systemd, which would otherwise split it and expand `%` and `$`.
quorum_quoted_options: >-
  {%- for option in (quorum_options.split() if quorum_options is string else quorum_options) -%}
  {{ ' ' ~ option | string | to_json(ensure_ascii=false) | replace('%', '%%') | replace('$', '$$') }}
  {%- endfor -%}
# The current and future nodes.
quorum_nodes: >-
  {%- set nodes = [] -%}
  {%- for host in groups['quorum'] if hostvars[host].quorum_state | default('present') == 'present' -%}
  {{ nodes.append(host) }}
  {%- endfor -%}
  {{ nodes }}
quorum_in_run: "{{ quorum_nodes | select('in', ansible_play_hosts) | list }}"
# Of the hosts that are not in this run: those that have been members, and those that could not be inspected.
quorum_missing_members: >-
  {{ quorum_missing | difference(quorum_uninspected)
     | difference(quorum_missing_parts.results | selectattr('stat', 'defined') | rejectattr('stat.exists') | map(attribute='item.0')) }}
quorum_uninspected: "{{ quorum_missing_parts.results | default([]) | rejectattr('stat', 'defined') | map(attribute='item.0') | unique | list }}"
# Each node's settings according to the inventory. `hostvars` has no role defaults, so they are repeated here.
quorum_inventory: >-
  {%- set nodes = {} -%}
  {%- for host in groups['quorum'] -%}
  {%- set node = hostvars[host] -%}
  {%- set address = node.quorum_address | default(node.private_ip) | default(node.ansible_host) | default(host) -%}
  {%- set port = node.quorum_rpc_port | default(22000) -%}
  {%- set listens = node.quorum_rpc_address | default('127.0.0.1') -%}
  {%- set _ = nodes.update({host: {'home': node.quorum_home | default('/var/lib/quorum'), 'address': address,
                                   'rpc': 'http://' ~ ('127.0.0.1' if listens in quorum_wildcards else listens) ~ ':' ~ port,
                                   'endpoint': (address if listens in quorum_wildcards + quorum_loopbacks else listens) ~ ':' ~ port}}) -%}
  {%- endfor -%}
  {{ nodes }}
# The nodes that were members before this run, and those of them that respond.
quorum_old: >-
  {%- set old = [] -%}
  {%- for host in groups['quorum'] if hostvars[host].quorum_is_member | default(false) -%}
  {{ old.append(host) }}
  {%- endfor -%}
  {{ old }}
quorum_living: >-
  {%- set living = [] -%}
  {%- for host in groups['quorum'] if hostvars[host].quorum_members is defined and (hostvars[host].quorum_members.json | default({})).result | default([]) -%}
  {{ living.append(host) }}
  {%- endfor -%}
  {{ living }}
quorum_own_members: "{{ quorum_roster | selectattr('host', 'equalto', inventory_hostname) | list }}"
quorum_own_key: "{{ quorum_id.content | b64decode | trim }}"
quorum_joins: "{{ not quorum_is_member and quorum_old | length > 0 }}"
# Whether the node must sync as a learner before it votes. This includes a node whose join was interrupted.
quorum_learns: >-
  {{ quorum_learner_first | bool if quorum_joins else
     quorum_cluster | selectattr('raftId', 'equalto', quorum_own_id) | map(attribute='role', default='') | list == ['learner'] }}
quorum_own_id: "{{ quorum_raft_id.content | default('') | b64decode | trim | int }}"
# The version that most nodes have is treated as the cluster's original.
quorum_kept_list: >-
  {%- set all = quorum_old | map('extract', hostvars) | rejectattr('quorum_joined.stat.exists')
                | map(attribute='quorum_list_file.content', default='') | select | list -%}
  {%- set most = namespace(content='') -%}
  {%- for content in all -%}
  {%- if all.count(content) > all.count(most.content) -%}
  {%- set most.content = content -%}
  {%- endif -%}
  {%- endfor -%}
  {{ most.content | b64decode }}
# The genesis, apart from the settings that are variables.
quorum_base_genesis:
  alloc: {}
  coinbase: "0x0000000000000000000000000000000000000000"
  config:
    byzantiumBlock: 0
    chainId: 0
    constantinopleBlock: 0
    eip150Block: 0
    eip155Block: 0
    eip158Block: 0
    homesteadBlock: 0
    isQuorum: true
    petersburgBlock: 0
  difficulty: "0x0"
  extraData: "0x0000000000000000000000000000000000000000000000000000000000000000"
  gasLimit: "0x0"
  mixhash: "0x00000000000000000000000000000000000000647572616c65787365646c6578"
  nonce: "0x0"
  parentHash: "0x0000000000000000000000000000000000000000000000000000000000000000"
  timestamp: "0x00"
