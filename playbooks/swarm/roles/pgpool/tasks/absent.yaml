- name: Close Pgpool's ports
  firewall:
    ports: "{{ item.ports }}"
    sources: "{{ item.sources }}"
    state: absent
  loop: "{{ pgpool_openings }}"
  loop_control:
    label: "{{ item.ports | join(', ') }}"
  when: cluster_firewall | bool

- name: Stop filtering the ports of Pgpool
  firewall:
    ports: "{{ pgpool_openings | map(attribute='ports') | flatten | unique }}"
    state: absent
  when: cluster_firewall | bool

- name: Remove Pgpool-II
  package:
    name: "{{ pgpool_package }}"
    state: absent
    purge: "{{ cluster_system.purge | default(omit) }}"

- name: Remove the configuration
  file:
    path: "{{ item }}"
    state: absent
  loop: ["{{ cluster_system.pgpool_settings }}", "/etc/systemd/system/{{ pgpool_unit }}.service.d"]
