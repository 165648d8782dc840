- name: Determine the servers' addresses
  include_tasks: seat.yaml

- name: Create the service user
  user:
    name: "{{ jubatus_user }}"
    system: true
    home: "{{ jubatus_home }}"
    create_home: false
    shell: /usr/sbin/nologin

- name: Create the model directory
  file:
    path: "{{ jubatus_home }}"
    state: directory
    owner: "{{ jubatus_user }}"
    group: "{{ jubatus_user }}"
    mode: "0750"

- name: Install the programs
  binary:
    path: "{{ item }}"
    src: "{{ jubatus_programs }}/{{ item | basename }}"
  loop: "{{ jubatus_installed }}"
  when: jubatus_programs | length > 0

- name: Write the cluster's configuration
  copy:
    content: "{{ jubatus_config | to_nice_json(sort_keys=true) }}\n"
    dest: "{{ jubatus_home }}/{{ jubatus_type }}-{{ jubatus_name }}.json"
    mode: "0644"

# This is the path that `jubaconfig --cmd write` uses.
- name: Store the configuration in ZooKeeper
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ jubatus_configuration }}"
    value: "{{ jubatus_config | to_json(sort_keys=true) }}"
    state: present
  run_once: true

- name: Open the ports
  firewall:
    ports: "{{ jubatus_all_ports }}"
  when: jubatus_firewall | bool

# Restarting a supervisor ends the servers that it runs.
- name: Run the supervisor
  import_tasks: supervisor_unit.yaml
  vars:
    jubatus_restart_now: "{{ jubatus_state == 'stopped' }}"
  when: jubatus_uses_jubactl

- name: Remove a supervisor that is not used
  import_tasks: remove_supervisor.yaml
  when: not jubatus_uses_jubactl

- name: Start the servers that are not running
  import_tasks: server_units.yaml
  vars:
    jubatus_unit_ports: "{{ jubatus_ports }}"
    jubatus_restart_now: false
  when: not jubatus_uses_jubactl

- name: Run the cluster's servers with jubactl
  include_tasks: jubactl.yaml
  when: jubatus_uses_jubactl

- name: Restart outdated servers one at a time
  include_tasks: restart.yaml
  when: jubatus_state == 'started'

- name: Declare the servers' readiness checks for undo and drift
  import_tasks: server_units.yaml
  vars:
    jubatus_unit_ports: "{{ jubatus_ports }}"
    jubatus_restart_now: false
    jubatus_must_listen: true
  when: jubatus_state == 'started' and not jubatus_uses_jubactl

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

# The hosts that are removed next may have the only other copies of the model.
- name: Wait until the servers have the model
  import_tasks: active.yaml
  any_errors_fatal: true
