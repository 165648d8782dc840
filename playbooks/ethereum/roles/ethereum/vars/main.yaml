# The client names a chain after its genesis file.
ethereum_chain: genesis
ethereum_rpc: http://{{ '127.0.0.1' if ethereum_rpc_address in ['0.0.0.0', '::'] else ethereum_rpc_address }}:{{ ethereum_rpc_port }}
ethereum_client_ports: "{{ [] if ethereum_rpc_address == '127.0.0.1' else [ethereum_rpc_port] }}"
ethereum_waits_for_wave: "{{ ethereum_restart_later | bool and ethereum_before.status.SubState | default('') == 'running' }}"
ethereum_member_addresses: >-
  {%- set addresses = [] -%}
  {%- for host in groups['ethereum'] -%}
  {%- set _ = addresses.append(hostvars[host].ethereum_known_address | default(ethereum_inventory[host].address)) -%}
  {%- endfor -%}
  {{ addresses }}
# The current and future nodes, and the details that each reported.
ethereum_members: >-
  {%- set members = [] -%}
  {%- for host in groups['ethereum'] if hostvars[host].ethereum_state | default('present') == 'present' -%}
  {{ members.append(host) }}
  {%- endfor -%}
  {{ members }}
# Members in this run, and members that dropped out of it after it started.
ethereum_in_run: "{{ ethereum_members | select('in', ansible_play_hosts) | list }}"
ethereum_failed: "{{ ethereum_members | reject('in', ansible_play_hosts + ethereum_missing) | list }}"
# Each member's settings according to the inventory. `hostvars` has no role defaults, so they are repeated here. An address that cannot
# be evaluated without the host's facts is empty.
ethereum_inventory: >-
  {%- set nodes = {} -%}
  {%- for host in groups['ethereum'] -%}
  {%- set node = hostvars[host] -%}
  {%- set address = ['ethereum_address', 'private_ip', 'ansible_host', 'inventory_hostname'] | select('in', node.keys() | list) | first -%}
  {%- set _ = nodes.update({host: {'home': node.ethereum_home | default('/var/lib/ethereum'), 'address': node[address] | default(''),
                                   'port': node.ethereum_p2p_port | default(30303)}}) -%}
  {%- endfor -%}
  {{ nodes }}
ethereum_nodes: "{{ groups['ethereum'] | map('extract', hostvars) | selectattr('ethereum_node', 'defined') | list }}"
ethereum_peers: "{{ ethereum_nodes | map(attribute='ethereum_enode') | reject('equalto', ethereum_enode) | list }}"
ethereum_block_store: data/{{ ethereum_chain }}/chain
# The accounts listed in `extraData` are the signers.
ethereum_sealers: "{{ (ethereum_began.content | b64decode | from_json).extraData }}"
ethereum_seals: "{{ ethereum_node.address[2:] in ethereum_sealers }}"
# `extraData` holds 97 bytes plus 20 bytes for each signer's address.
ethereum_sealers_count: "{{ (ethereum_sealers[2:] | length / 2 - 97) / 20 }}"
# Clique's signers, in the order of their addresses.
ethereum_signers: "{{ ethereum_nodes | map(attribute='ethereum_sealer', default='') | select | sort }}"
ethereum_balances: "{{ dict(ethereum_nodes | map(attribute='ethereum_node.address') | sort | product([{'balance': ethereum_balance}])) }}"
ethereum_config:
  chainId: "{{ ethereum_chain_id | int }}"
  homesteadBlock: 0
  eip150Block: 0
  eip155Block: 0
  eip158Block: 0
  byzantiumBlock: 0
  constantinopleBlock: 0
  petersburgBlock: 0
  istanbulBlock: 0
  berlinBlock: 0
  londonBlock: 0
  clique: {period: "{{ ethereum_period | int }}", epoch: 30000}
# The block to compare: the highest block on any node when the check began.
ethereum_settled: "{{ ethereum_in_run | map('extract', hostvars, ['ethereum_newest', 'json', 'result']) | map('int', base=16) | max }}"
