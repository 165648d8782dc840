# Every host includes this file, so that the others wait.
- name: Run one proxy, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname == jubatus_proxy_turn
  block:
    - name: Install the proxy
      binary:
        path: "{{ jubatus_path }}/{{ jubatus_server }}_proxy"
        src: "{{ jubatus_programs }}/{{ jubatus_server }}_proxy"
      when: jubatus_programs | length > 0

    - name: Run the proxy under systemd
      systemd_unit:
        name: "{{ jubatus_server }}_proxy"
        unit: "{{ jubatus_unit }}"
        service:
          User: "{{ jubatus_user }}"
          Environment: "{{ jubatus_variables }}"
          ExecStart: "{{ jubatus_path }}/{{ jubatus_server }}_proxy {{ jubatus_common }} --rpc-port {{ jubatus_proxy_port }}"
          Restart: always
          RestartSec: 1
        install:
          WantedBy: multi-user.target
        ready_port: "{{ jubatus_proxy_port }}"
        ready_host: "{{ jubatus_address }}"
        ready_timeout: "{{ jubatus_timeout }}"
      # This makes `engine undo` restart one host at a time too.
      throttle: 1
