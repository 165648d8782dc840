# A supervisor registers under the host's first address that is not loopback, and has no option to choose another.
- name: List the host's addresses
  setup:
    gather_subset: ["!all", "!min", network]
    filter: [ansible_all_ipv4_addresses]

- name: Record which servers this host runs
  set_fact:
    jubatus_nodes: "{{ jubatus_ports | map('regex_replace', '^', jubatus_address ~ '_') | list if jubatus_state == 'started' else [] }}"
    jubatus_restartable_ports: "{{ [jubatus_visor_port] if jubatus_uses_jubactl else jubatus_ports }}"
    jubatus_seat: "{{ jubatus_address }}"
    jubatus_supervisors: >-
      {{ (ansible_facts.all_ipv4_addresses | default([]) + [jubatus_address]) | map('regex_replace', '$', '_' ~ jubatus_visor_port) | list }}
