jubatus_uses_jubactl: "{{ jubatus_launcher == 'jubactl' }}"
# A supervisor gives its servers the 16 ports after its own, in rotation.
jubatus_supervised_ports: "{{ range(jubatus_visor_port | int + 1, jubatus_visor_port | int + 17) | list }}"
jubatus_member_ports: "{{ jubatus_supervised_ports + [jubatus_visor_port] if jubatus_uses_jubactl else jubatus_ports }}"
jubatus_all_ports: "{{ jubatus_member_ports + [jubatus_proxy_port] }}"
# A supervisor and its servers may use another of their host's addresses.
jubatus_sources: >-
  {{ (ensemble_sources.jubatus
      + (ansible_play_hosts | map('extract', hostvars, 'ansible_facts') | map(attribute='all_ipv4_addresses', default=[]) | flatten
         if jubatus_uses_jubactl else [])) | unique | sort }}
jubatus_openings:
  - ports: "{{ jubatus_member_ports }}"
    sources: "{{ jubatus_sources }}"
  - ports: ["{{ jubatus_proxy_port }}"]
    sources: "{{ ['any'] if jubatus_clients is none or 'any' in jubatus_clients else jubatus_sources + jubatus_clients }}"
# The registration that the playbook creates for a supervisor that has lost its own.
jubatus_substitute: /jubatus/supervisors/{{ jubatus_address }}_{{ jubatus_visor_port }}
jubatus_substitute_value: registered by the playbook
jubatus_server: juba{{ jubatus_type }}
jubatus_configuration: /jubatus/config/{{ jubatus_type }}/{{ jubatus_name }}
jubatus_actors: /jubatus/actors/{{ jubatus_type }}/{{ jubatus_name }}
jubatus_installed: >-
  {{ ([jubatus_path] | product([jubatus_server, jubatus_server ~ '_proxy'] + (['jubavisor', 'jubactl'] if jubatus_uses_jubactl else [])))
     | map('join', '/') | list }}
jubatus_variables: "{{ jubatus_environment.items() | map('join', '=') | map('to_json') | list }}"
jubatus_common: --zookeeper {{ jubatus_zookeeper }} --listen_addr {{ jubatus_address }}
jubatus_members: "{{ ansible_play_hosts | map('extract', hostvars) | selectattr('jubatus_nodes', 'defined') | list }}"
jubatus_server_count: "{{ jubatus_members | map(attribute='jubatus_nodes') | flatten | length }}"
jubatus_is_partial_run: "{{ groups['jubatus'] | difference(ansible_play_hosts) | length > 0 }}"
# Matches the registrations (ADDRESS_PORT) to check: all of them in a full run, otherwise those of the hosts in this run.
jubatus_checked_pattern: >-
  {{ '(' ~ jubatus_members | map(attribute='jubatus_seat') | map('regex_escape') | join('|') ~ ')_'
     if jubatus_is_partial_run else '.' }}
jubatus_jubactl: >-
  {{ jubatus_path }}/jubactl --zookeeper {{ jubatus_zookeeper }} --server {{ jubatus_server }} --type {{ jubatus_type }}
  --name {{ jubatus_name }}
jubatus_jubactl_start: >-
  {{ jubatus_jubactl }} --cmd start --num {{ jubatus_server_count }} --datadir {{ jubatus_home }}
  {{- ' --listen_if ' ~ jubatus_interface if jubatus_interface else '' }}
jubatus_may_have_servers: "{{ jubatus_server_count > 0 or jubatus_has_run.children is defined }}"
jubatus_active: "{{ jubatus_actives.children | default([]) }}"
# Matches the registrations of this host, under any of its addresses.
jubatus_own_pattern: "({{ jubatus_supervisors | map('regex_replace', '_.*', '') | map('regex_escape') | join('|') }})_"
# The processes that are restarted one after the other: servers, or supervisors with all their servers.
jubatus_turns: >-
  {%- set turns = [] -%}
  {%- for member in jubatus_members -%}
  {%- for port in member.jubatus_restartable_ports -%}
  {%- set _ = turns.append({'host': member.inventory_hostname, 'port': port}) -%}
  {%- endfor -%}
  {%- endfor -%}
  {{ turns }}
# Whether a server may keep running while another restarts. With systemd, hosts that leave are removed after the restarts.
jubatus_has_other_copy: "{{ jubatus_turns | length > 1 or not jubatus_uses_jubactl and groups['jubatus'] | length > 1 }}"
jubatus_unit:
  Description: Jubatus {{ jubatus_name }}
  Wants: network-online.target
  After: network-online.target
