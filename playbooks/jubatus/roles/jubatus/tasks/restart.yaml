# A server keeps its model in memory, and copies it from another server after a restart.
- name: Check whether the programs have changed
  import_tasks: programs.yaml
  check_mode: true

- name: Check whether the servers need a restart
  import_tasks: server_units.yaml
  vars:
    jubatus_unit_ports: "{{ jubatus_ports }}"
    jubatus_restart_now: true
  check_mode: true
  when: not jubatus_uses_jubactl

- name: Check whether the supervisor needs a restart
  import_tasks: supervisor_unit.yaml
  vars:
    jubatus_restart_now: true
  check_mode: true
  when: jubatus_uses_jubactl

- name: List the ports of the outdated processes
  set_fact:
    jubatus_outdated: >-
      {{ jubatus_restartable_ports if jubatus_copied is changed
         else ([jubatus_visor_port] if jubatus_supervisor is changed else []) if jubatus_uses_jubactl
         else jubatus_servers.results | select('changed') | map(attribute='item') | list }}

- name: Check that the model survives a restart
  assert:
    that: jubatus_has_other_copy or jubatus_outdated | length == 0
    fail_msg: >-
      {{ inventory_hostname }} needs a restart, which would discard the only copy of the model. To keep the model, first add
      {{ 'a host' if jubatus_uses_jubactl else 'a host, or a port to jubatus_ports' }}. To discard it, apply with
      `-e jubatus_state=stopped`, and then without that option
    quiet: true

# If an earlier restart has left a server broken, the next one would break another.
- name: Wait until the servers that are up to date are active
  import_tasks: active.yaml
  vars:
    jubatus_excused: "{{ jubatus_outdated | map('regex_replace', '^', jubatus_address ~ '_') | list }}"
  any_errors_fatal: true

# Every host follows the whole loop, so that it waits for the others.
- name: Restart the outdated processes
  include_tasks: "{{ 'restart_supervisor' if jubatus_uses_jubactl else 'restart_server' }}.yaml"
  loop: "{{ jubatus_turns }}"
  loop_control:
    loop_var: jubatus_turn
