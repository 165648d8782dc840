- name: Run the supervisor under systemd
  systemd_unit:
    name: jubavisor
    unit: "{{ jubatus_unit | combine({'Description': 'Jubatus supervisor, servers started by ' ~ jubatus_launcher}) }}"
    service:
      User: "{{ jubatus_user }}"
      # The supervisor searches PATH for the servers.
      Environment: "{{ ['PATH=' ~ jubatus_path ~ ':/usr/bin:/bin'] + jubatus_variables }}"
      ExecStart: "{{ jubatus_path }}/jubavisor --zookeeper {{ jubatus_zookeeper }} --rpc-port {{ jubatus_visor_port }}"
      Restart: always
      RestartSec: 1
    install:
      WantedBy: multi-user.target
    watch:
      - "{{ jubatus_home }}/{{ jubatus_type }}-{{ jubatus_name }}.json"
      - "{{ jubatus_path }}/{{ jubatus_server }}"
    restart_on_change: "{{ jubatus_restart_now }}"
    ready_port: "{{ jubatus_visor_port }}"
    ready_timeout: "{{ jubatus_timeout }}"
  register: jubatus_supervisor
