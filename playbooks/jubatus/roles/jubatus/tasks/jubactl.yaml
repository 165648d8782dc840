- name: Remove the servers' systemd units
  systemd_unit:
    name: "{{ jubatus_server }}-{{ jubatus_name }}-{{ item }}"
    state: absent
  loop: "{{ jubatus_ports }}"
  register: jubatus_removed_units

- name: Wait until the supervisor listens
  wait_for:
    port: "{{ jubatus_visor_port }}"
    timeout: "{{ jubatus_timeout }}"

- name: Keep the supervisor registered
  import_tasks: register_supervisor.yaml

- name: Wait until the supervisors are registered
  include_tasks: supervisors.yaml

- name: List the running servers
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ jubatus_actors }}/nodes"
    op: list
  register: jubatus_running
  run_once: true
  changed_when: false
  failed_when: false

- name: Start or stop the servers
  run_once: true
  vars:
    jubatus_running_count: "{{ jubatus_running.children | default([]) | length }}"
    # Servers that have just ended can still be registered.
    jubatus_just_ended: >-
      {{ jubatus_members | map(attribute='jubatus_supervisor') | select('changed') | list | length > 0
         or jubatus_members | map(attribute='jubatus_removed_units') | select('changed') | list | length > 0 }}
  environment: "{{ jubatus_environment }}"
  block:
    # A supervisor cannot stop only some of its servers. jubactl exits with 0 even if a supervisor fails.
    - name: Stop the servers
      command: "{{ jubatus_jubactl }} --cmd stop"
      register: jubatus_stopped
      failed_when: jubatus_stopped.rc != 0 or 'failed.' in jubatus_stopped.stdout
      when: jubatus_running_count > jubatus_server_count

    - name: Start the servers
      command: "{{ jubatus_jubactl_start }}"
      register: jubatus_started
      failed_when: jubatus_started.rc != 0 or 'failed.' in jubatus_started.stdout
      when: jubatus_server_count > 0 and (jubatus_running_count != jubatus_server_count or jubatus_just_ended)
