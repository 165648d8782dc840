zookeeper_admin: http://127.0.0.1:{{ zookeeper_admin_port }}/commands/srvr
zookeeper_serving_pattern: '"server_state" *: *"(leader|follower|standalone)"'
zookeeper_ports: ["{{ zookeeper_client_port }}", "{{ zookeeper_peer_port }}", "{{ zookeeper_election_port }}"]
zookeeper_openings:
  - ports: ["{{ zookeeper_peer_port }}", "{{ zookeeper_election_port }}"]
    sources: "{{ ensemble_sources.zookeeper }}"
  - ports: ["{{ zookeeper_client_port }}"]
    sources: "{{ (ensemble_sources.zookeeper + ensemble_sources.jubatus + zookeeper_clients) | unique }}"
# Members that are excluded by --limit, unreachable or failed.
zookeeper_missing: "{{ ensemble_members | map(attribute='host') | reject('in', ansible_play_hosts) | list }}"
# The states (leader, follower, standalone) of the servers in this run.
zookeeper_modes: >-
  {{ ansible_play_hosts | map('extract', hostvars) | selectattr('zookeeper_said', 'defined')
     | map(attribute='zookeeper_said.json.server_stats.server_state') | list }}
# Settings specific to the OS family: see Debian.yaml and RedHat.yaml in this directory.
zookeeper_system: "{{ {'Debian': zookeeper_debian, 'RedHat': zookeeper_redhat}[ansible_facts.os_family] }}"
# Each archive is extracted into its own directory, so that a new version is installed next to the old one.
zookeeper_unpacked: /opt/{{ zookeeper_archive | basename | regex_replace('\.tar\.gz$', '') }}
zookeeper_mode_before: "{{ zookeeper_before.json.server_stats.server_state | default('none') }}"
zookeeper_outdated_leaders: >-
  {{ ansible_play_hosts | map('extract', hostvars) | selectattr('zookeeper_is_outdated_leader', 'defined')
     | selectattr('zookeeper_is_outdated_leader') | map(attribute='inventory_hostname') | list }}
zookeeper_has_restarted: >-
  {{ ansible_play_hosts | map('extract', hostvars) | selectattr('zookeeper_restarts', 'defined') | map(attribute='zookeeper_restarts') is any }}
zookeeper_dump_url: http://127.0.0.1:{{ zookeeper_admin_port }}/commands/dump
zookeeper_sessions_before: "{{ zookeeper_dump_before.json.session_id_to_ephemeral_paths | default({}) | dict2items }}"
# Each Jubatus server that has the model owns an ephemeral znode in its cluster's `actives`.
zookeeper_models_before: >-
  {{ zookeeper_sessions_before | map(attribute='value') | flatten | select('match', '/jubatus/actors/.*/actives/') | map('dirname') | unique }}
zookeeper_lost_models: >-
  {{ zookeeper_models_before | difference(
       zookeeper_sessions_before | selectattr('key', 'in', zookeeper_dump_after.json.session_id_to_ephemeral_paths)
       | map(attribute='value') | flatten | map('dirname') | list) }}
