loom_nodes: "{{ groups['loom'] | default(groups['all']) }}"
# The ports that every build listens on, and those to open.
loom_common_ports: ["{{ loom_p2p_port }}", "{{ loom_rpc_port }}", "{{ loom_proxy_port }}"]
loom_ports: "{{ ([loom_query_port] if loom_query_port | int else []) + loom_common_ports }}"
# `user` and `working_directory` are usually the login account and its home, which the playbook must not modify or remove.
loom_shared_user: "{{ loom_build is defined and loom_user == user | default('') }}"
loom_shared_home: "{{ loom_build is defined and loom_home == working_directory | default('') }}"
loom_files: [chaindata, app.db, evm.db, receipts_db, genesis.json, genesis.json.own, genesis.json.own.merged, loom.yml, nodekey, node, loom.log]
loom_genesis_advice: >-
  Nodes that have blocks keep the genesis that they started with, so a new genesis would split the cluster into two chains. To keep the
  chain, restore the group's hosts and their keys. To start a new chain and DELETE ALL BLOCKS AND STATE, stop the service and run
  `loom reset` in {{ loom_home }} on every node, then apply again
# A node's keys and files are owned by its user from creation.
loom_as_user: "{{ '' if loom_local | bool else 'runuser -u ' ~ loom_user ~ ' -- ' }}"
loom_owner: "{{ omit if loom_local | bool else loom_user }}"
loom_others: "{{ loom_nodes | reject('equalto', inventory_hostname) | list }}"
loom_peers: "{{ loom_others | map('extract', hostvars, 'loom_peer') | join(',') }}"
loom_run: "run{{ ' ' ~ (loom_peers_option ~ ' ' ~ loom_peers) | trim if loom_others else '' }}"
loom_network_changed: "{{ loom_chain_genesis is changed or loom_contracts_genesis is changed or loom_peer_port is changed }}"
# True if a node is missing, and the chain has more than two thirds of its validators only with this one.
loom_is_last_needed: >-
  {{ loom_before.json.result.peers | default([]) | length == loom_nodes | length * 2 // 3 and loom_nodes | length > 3 }}
loom_new_nodes: >-
  {{ ansible_play_hosts | map('extract', hostvars) | rejectattr('loom_genesis_file.stat.exists') | map(attribute='inventory_hostname') | list }}
# The validators that the nodes have now, according to their own genesis files.
loom_own_validators: >-
  {{ loom_nodes | map('extract', hostvars, ['loom_chain', 'own', 'validators']) | flatten | map(attribute='pub_key.value') | unique | sort }}
loom_own_contract_validators: >-
  {{ loom_nodes | map('extract', hostvars, ['loom_contracts', 'own', 'contracts']) | flatten | selectattr('init.validators', 'defined')
     | map(attribute='init.validators') | flatten | map(attribute='pubKey') | unique | list }}
# Nodes that dropped out of the run after it started.
loom_failed: "{{ loom_nodes | reject('in', ansible_play_hosts + loom_missing) | list }}"
# Each node's settings according to the inventory. `hostvars` has no role defaults, so they are repeated here.
loom_inventory: >-
  {%- set nodes = {} -%}
  {%- for host in loom_nodes -%}
  {%- set node = hostvars[host] -%}
  {%- set address = node.loom_address | default(node.private_ip) | default(node.ansible_host) | default(host) -%}
  {%- set home = node.working_directory if node.loom_build is defined and node.working_directory is defined else '/var/lib/loom' -%}
  {%- set _ = nodes.update({host: {'home': node.loom_home | default(home),
                                   'endpoint': address ~ ':' ~ node.loom_p2p_port | default(46656)}}) -%}
  {%- endfor -%}
  {{ nodes }}
