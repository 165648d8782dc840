loom_group: "{{ 'loom' if 'loom' in groups else 'all' }}"
loom_nodes: "{{ groups[loom_group] }}"
# The ports that every build listens on, and those for clients.
loom_common_ports: ["{{ loom_p2p_port }}", "{{ loom_rpc_port }}", "{{ loom_proxy_port }}"]
loom_client_ports: "{{ ([loom_query_port] if loom_query_port | int else []) + [loom_rpc_port, loom_proxy_port] }}"
# `user` and `working_directory` are usually the login account and its home, which the playbook must not modify or remove.
loom_shared_user: "{{ loom_build is defined and loom_user == user | default('') }}"
loom_shared_home: "{{ loom_build is defined and loom_home == working_directory | default('') }}"
loom_files:
  [chaindata, app.db, evm.db, receipts_db, genesis.json, genesis.json.agreed, genesis.json.own, genesis.json.own.merged, loom.yml, nodekey,
   node, running, loom.log]
# Paths in a node's directory.
loom_block_store: chaindata/data/blockstore.db
loom_genesis_paths: [chaindata/config/genesis.json, genesis.json]
loom_key_paths: [chaindata/config/node_key.json, chaindata/config/priv_validator.json]
# The second name is that of Tendermint 0.28 and later.
loom_validator_files: [priv_validator.json, priv_validator_key.json]
# A node's keys and files are owned by its user from creation.
loom_as_user: "{{ '' if loom_local | bool else 'runuser -u ' ~ loom_user ~ ' -- ' }}"
loom_owner: "{{ omit if loom_local | bool else loom_user }}"
loom_others: "{{ loom_nodes | reject('equalto', inventory_hostname) | list }}"
# A node that cannot be read keeps its previous URL, so that losing it restarts no other node.
loom_peers: >-
  {%- set peers = [] -%}
  {%- for host in loom_others -%}
  {%- if host in loom_unread -%}
  {%- set pattern = 'tcp://[0-9a-f]+@' ~ loom_inventory[host].endpoint | regex_escape ~ '(?![0-9])' -%}
  {%- set _ = peers.extend(loom_launcher.content | default('') | b64decode | regex_findall(pattern)) -%}
  {%- else -%}
  {%- set _ = peers.append(hostvars[host].loom_peer) -%}
  {%- endif -%}
  {%- endfor -%}
  {{ peers | join(',') }}
loom_run: "run{{ ' ' ~ (loom_peers_option ~ ' ' ~ loom_peers) | trim if loom_others | difference(loom_unread) or loom_peers else '' }}"
loom_member_addresses: >-
  {%- set addresses = [] -%}
  {%- for host in loom_nodes -%}
  {%- set _ = addresses.append(hostvars[host].loom_node.address | default(loom_inventory[host].address)) -%}
  {%- endfor -%}
  {{ addresses }}
loom_has_peer_id: "{{ loom_found.results[0].stat.exists }}"
loom_has_genesis: "{{ loom_found.results[1].stat.exists }}"
# What the run found on each node before it changed anything, and the nodes outside the run that have no such record.
loom_records: "{{ loom_nodes | map('extract', hostvars) | map(attribute='loom_node', default={}) | list }}"
loom_unread: "{{ loom_missing | reject('in', loom_records | select | map(attribute='host') | list) | list }}"
loom_holders: "{{ loom_records | select | selectattr('has_blocks') | list }}"
loom_agreed_genesis: "{{ loom_holders | map(attribute='genesis') | select | first | default('{}') | from_json }}"
loom_validators: "{{ loom_agreed_genesis.validators | default([]) | map(attribute='pub_key.value') | list }}"
# True if a validator is missing, and the chain may have more than two thirds of them only with this node. A peer that the run has not
# read may or may not be a validator.
loom_is_last_needed: >-
  {%- set peers = loom_before.json.result.peers | default([]) | map(attribute='node_info.id') | list -%}
  {%- set keys = loom_records | select | selectattr('id', 'in', peers) | map(attribute='validator') | list -%}
  {%- set voters = keys | intersect(loom_validators) | length -%}
  {{ loom_validators | length > 3 and loom_node.validator in loom_validators
     and voters <= loom_validators | length * 2 // 3 <= voters + peers | length - keys | length }}
loom_restored_hosts: "{{ loom_restore.split(',') | map('trim') | select | list if loom_restore is string else loom_restore }}"
loom_backup_path: "{{ loom_backup_directory }}/{{ inventory_hostname }}.json"
loom_backup: "{{ lookup('file', loom_backup_path) | from_json }}"
# Nodes that dropped out of the run after it started.
loom_failed: "{{ loom_nodes | reject('in', ansible_play_hosts + loom_missing) | list }}"
# Each node's settings according to the inventory. `hostvars` has no role defaults, so they are repeated here.
loom_inventory: >-
  {%- set nodes = {} -%}
  {%- for host in loom_nodes -%}
  {%- set node = hostvars[host] -%}
  {%- set address = node.loom_address | default(node.private_ip) | default(node.ansible_host) | default(host) -%}
  {%- set home = node.working_directory if node.loom_build is defined and node.working_directory is defined else '/var/lib/loom' -%}
  {%- set _ = nodes.update({host: {'home': node.loom_home | default(home), 'address': address,
                                   'endpoint': address ~ ':' ~ node.loom_p2p_port | default(46656)}}) -%}
  {%- endfor -%}
  {{ nodes }}
