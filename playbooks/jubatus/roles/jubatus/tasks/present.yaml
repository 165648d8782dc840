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

- name: Find the processes that are not running
  include_tasks: observe.yaml
  when: jubatus_idle_ports is not defined

# A process that crashes would start with a new program or unit, so those of a working host change only in its turn.
- name: Install the programs of the servers that are not running
  import_tasks: programs.yaml
  when: jubatus_idle_ports | length > 0

- name: Install jubactl
  binary:
    path: "{{ jubatus_path }}/jubactl"
    src: "{{ jubatus_programs }}/jubactl"
  when: jubatus_programs | length > 0 and jubatus_uses_jubactl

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

- name: Prepare to restrict the ports
  include_role:
    name: ensemble
    tasks_from: firewall
  when: jubatus_firewall | bool

- name: Open the ports
  firewall:
    ports: "{{ item.ports }}"
    sources: "{{ item.sources }}"
  loop: "{{ jubatus_openings }}"
  loop_control:
    label: "{{ item.ports | join(', ') }}"
  when: jubatus_firewall | bool

# Restarting a supervisor ends the servers that it runs.
- name: Run the supervisor
  import_tasks: supervisor_unit.yaml
  vars:
    jubatus_restart_now: "{{ jubatus_state == 'stopped' }}"
  when: jubatus_uses_jubactl and jubatus_idle_ports | length > 0

- name: Remove a supervisor that is not used
  import_tasks: remove_supervisor.yaml
  when: not jubatus_uses_jubactl

- name: Start the servers that are not running
  import_tasks: server_units.yaml
  vars:
    jubatus_unit_ports: "{{ jubatus_idle_ports }}"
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

- name: Run the proxies, one host at a time
  include_tasks: proxy.yaml
  loop: "{{ jubatus_members | map(attribute='inventory_hostname') | list }}"
  loop_control:
    loop_var: jubatus_proxy_turn

# The hosts that are removed next may have the only other copies of the model.
- name: Wait until the servers have the model
  import_tasks: active.yaml
  any_errors_fatal: true
