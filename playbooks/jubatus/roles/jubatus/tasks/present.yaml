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
  when: jubatus_firewall

- name: Run the supervisor under systemd
  systemd_unit:
    name: jubavisor
    # The description names the launcher, so that switching to systemd restarts the supervisor, which ends its servers.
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
    watch: "{{ [jubatus_home ~ '/' ~ jubatus_type ~ '-' ~ jubatus_name ~ '.json', jubatus_path ~ '/' ~ jubatus_server] if jubatus_uses_jubactl else [] }}"
  register: jubatus_supervisor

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
  loop: "{{ jubatus_ports }}"
  when: not jubatus_uses_jubactl

- name: Run the cluster's servers with jubactl
  include_tasks: jubactl.yaml
  when: jubatus_uses_jubactl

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

- name: Wait until all processes have registered
  include_tasks: registered.yaml
