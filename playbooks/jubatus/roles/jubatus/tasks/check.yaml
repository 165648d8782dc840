- name: Determine the servers' addresses
  include_tasks: seat.yaml
  when: jubatus_state != 'absent'

- name: Check that all processes have registered
  include_tasks: registered.yaml
  when: jubatus_state != 'absent'

- name: Check that the servers have the model
  include_tasks: active.yaml
  when: jubatus_state != 'absent'

# A registration that the playbook has created outlives its supervisor.
- name: Check that the supervisor listens
  wait_for:
    port: "{{ jubatus_visor_port }}"
    timeout: "{{ jubatus_timeout }}"
  when: jubatus_state != 'absent' and jubatus_uses_jubactl

- name: Read the server's version
  command:
    argv: ["{{ jubatus_path }}/{{ jubatus_server }}", --version]
  environment: "{{ jubatus_environment }}"
  register: jubatus_version
  check_mode: false
  changed_when: false
  when: jubatus_state != 'absent'

- name: Describe the node
  set_fact:
    jubatus_summary: >-
      {{ inventory_hostname }}: {{ jubatus_version.stdout.split() | first }}, {{ jubatus_type }} {{ jubatus_name }},
      peers {{ jubatus_active | reject('match', jubatus_own_pattern) | list | length }},
      servers with the model {{ jubatus_active | select('match', jubatus_own_pattern) | list | length }}
  when: jubatus_state != 'absent'

- name: Show the nodes
  debug:
    msg: |-
      {% for node in ansible_play_hosts | map('extract', hostvars) | selectattr('jubatus_summary', 'defined') %}
      {{ node.jubatus_summary }}
      {% endfor %}
  run_once: true
