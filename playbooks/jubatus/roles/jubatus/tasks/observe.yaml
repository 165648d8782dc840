# systemd keeps this link while a unit runs.
- name: Check which processes are running
  stat:
    path: /run/systemd/units/invocation:{{ 'jubavisor' if jubatus_uses_jubactl else [jubatus_server, jubatus_name, item] | join('-') }}.service
  loop: "{{ [jubatus_visor_port] if jubatus_uses_jubactl else jubatus_ports }}"
  register: jubatus_invocations

- name: List the ports that no process serves
  set_fact:
    jubatus_idle_ports: >-
      {{ (jubatus_invocations.results if jubatus_state == 'stopped' else jubatus_invocations.results | rejectattr('stat.exists'))
         | map(attribute='item') | list }}
