- name: Reload systemd
  systemd:
    daemon_reload: true

- name: Restart PostgreSQL
  service:
    name: "{{ postgres_unit }}"
    state: restarted
  any_errors_fatal: true
  when: inventory_hostname == postgres_primary or postgres_standby.stat.exists

- name: Reload PostgreSQL
  service:
    name: "{{ postgres_unit }}"
    state: reloaded
  when: inventory_hostname == postgres_primary or postgres_standby.stat.exists
