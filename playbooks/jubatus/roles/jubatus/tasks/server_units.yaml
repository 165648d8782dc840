- name: Run the cluster's servers under systemd
  systemd_unit:
    name: "{{ jubatus_server }}-{{ jubatus_name }}-{{ item }}"
    unit: "{{ jubatus_unit }}"
    service:
      User: "{{ jubatus_user }}"
      Environment: "{{ jubatus_variables }}"
      ExecStart: >-
        {{ jubatus_path }}/{{ jubatus_server }} {{ jubatus_common }} --name {{ jubatus_name }} --rpc-port {{ item }} --datadir {{ jubatus_home }}
      Restart: always
      RestartSec: 1
    install:
      WantedBy: multi-user.target
    state: "{{ jubatus_state }}"
    enabled: "{{ jubatus_state == 'started' }}"
    watch:
      - "{{ jubatus_home }}/{{ jubatus_type }}-{{ jubatus_name }}.json"
    restart_on_change: "{{ jubatus_restart_now }}"
    # A server that still awaits its restart may listen on another address.
    ready_port: "{{ item if jubatus_must_listen | default(jubatus_restart_now) else omit }}"
    ready_host: "{{ jubatus_address }}"
    ready_timeout: "{{ jubatus_timeout }}"
  loop: "{{ jubatus_unit_ports }}"
  register: jubatus_servers
