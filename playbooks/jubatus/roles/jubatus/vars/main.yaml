jubatus_all_ports: "{{ jubatus_ports + [jubatus_proxy_port, jubatus_visor_port] }}"
jubatus_server: juba{{ jubatus_type }}
jubatus_configuration: /jubatus/config/{{ jubatus_type }}/{{ jubatus_name }}
jubatus_actors: /jubatus/actors/{{ jubatus_type }}/{{ jubatus_name }}
jubatus_installed: ["{{ jubatus_path }}/jubavisor", "{{ jubatus_path }}/{{ jubatus_server }}", "{{ jubatus_path }}/{{ jubatus_server }}_proxy"]
jubatus_common: --zookeeper {{ jubatus_zookeeper }} --listen_addr {{ jubatus_address }}
jubatus_members: "{{ ansible_play_hosts | map('extract', hostvars) | selectattr('jubatus_nodes', 'defined') | list }}"
# Matches the registrations (ADDRESS_PORT) to check: all of them in a full run, otherwise those of the hosts in this run.
jubatus_checked_pattern: >-
  {{ '(' ~ jubatus_members | map(attribute='jubatus_seat') | map('regex_escape') | join('|') ~ ')_'
     if groups['jubatus'] | difference(ansible_play_hosts) else '.' }}
jubatus_unit:
  Description: Jubatus {{ jubatus_name }}
  Wants: network-online.target
  After: network-online.target
