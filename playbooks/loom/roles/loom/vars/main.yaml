loom_ports: ["{{ loom_query_port }}", "{{ loom_p2p_port }}", "{{ loom_rpc_port }}", "{{ loom_proxy_port }}"]
# A node's keys and files are its user's from the start.
loom_as_user: "{{ '' if loom_local else 'runuser -u ' ~ loom_user ~ ' -- ' }}"
loom_owner: "{{ omit if loom_local else loom_user }}"
loom_others: "{{ groups['loom'] | reject('equalto', inventory_hostname) | list }}"
loom_peers: "{{ loom_others | map('extract', hostvars, 'loom_peer') | join(',') }}"
loom_run: "run{{ ' ' ~ (loom_peers_option ~ ' ' ~ loom_peers) | trim if loom_others else '' }}"
# Nodes that dropped out of the run after it started.
loom_failed: "{{ groups['loom'] | reject('in', ansible_play_hosts + loom_missing) | list }}"
# Each node's settings according to the inventory. `hostvars` has no role defaults, so they are repeated here.
loom_inventory: >-
  {%- set nodes = {} -%}
  {%- for host in groups['loom'] -%}
  {%- set node = hostvars[host] -%}
  {%- set address = node.loom_address | default(node.private_ip) | default(node.ansible_host) | default(host) -%}
  {%- set _ = nodes.update({host: {'home': node.loom_home | default('/var/lib/loom'),
                                   'endpoint': address ~ ':' ~ node.loom_p2p_port | default(46656)}}) -%}
  {%- endfor -%}
  {{ nodes }}
