jubatus_uses_jubactl: "{{ jubatus_launcher == 'jubactl' }}"
# A supervisor gives its servers the 16 ports after its own, in rotation.
jubatus_supervised_ports: "{{ range(jubatus_visor_port | int + 1, jubatus_visor_port | int + 17) | list }}"
jubatus_all_ports: "{{ (jubatus_supervised_ports if jubatus_uses_jubactl else jubatus_ports) + [jubatus_proxy_port, jubatus_visor_port] }}"
jubatus_server: juba{{ jubatus_type }}
jubatus_configuration: /jubatus/config/{{ jubatus_type }}/{{ jubatus_name }}
jubatus_actors: /jubatus/actors/{{ jubatus_type }}/{{ jubatus_name }}
jubatus_installed: >-
  {{ ([jubatus_path] | product(['jubavisor', jubatus_server, jubatus_server ~ '_proxy'] + (['jubactl'] if jubatus_uses_jubactl else [])))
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
jubatus_unit:
  Description: Jubatus {{ jubatus_name }}
  Wants: network-online.target
  After: network-online.target
