- name: Close PostgreSQL's port
  firewall:
    ports: "{{ postgres_port }}/tcp"
    sources: "{{ cluster_addresses.values() | list }}"
    state: absent
  when: cluster_firewall | bool and cluster_keeps

- name: Stop filtering the ports of PostgreSQL
  firewall:
    ports: "{{ postgres_port }}/tcp"
    state: absent
  when: cluster_firewall | bool and cluster_keeps

- name: Remove the fencing service
  systemd_unit:
    name: postgresql-fence
    state: absent
  when: cluster_keeps

- name: Remove PostgreSQL
  package:
    name: "{{ postgres_packages }}"
    state: absent
    purge: "{{ cluster_system.purge | default(omit) }}"
  when: cluster_keeps

- name: Remove PostgreSQL's data and configuration
  file:
    path: "{{ item }}"
    state: absent
  loop: ["{{ postgres_data | dirname }}", "{{ postgres_etc | dirname }}", "{{ postgres_drop_in }}", "{{ postgres_timeline_check }}"]
  when: cluster_keeps
