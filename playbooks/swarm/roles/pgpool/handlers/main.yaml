- name: Restart Pgpool
  systemd:
    name: "{{ pgpool_unit }}"
    state: restarted
    daemon_reload: true
  any_errors_fatal: true
