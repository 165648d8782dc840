- name: List the clients' sessions
  uri:
    url: "{{ zookeeper_dump_url }}"
  register: zookeeper_dump_before
  check_mode: false
  failed_when: false

- name: Make the server {{ zookeeper_state }}
  include_tasks: "{{ zookeeper_state }}.yaml"

- name: Check that Jubatus has kept its model
  include_tasks: models.yaml
  when:
    - zookeeper_state == 'present' and jubatus_state | default('started') == 'started'
    - zookeeper_models_before | length > 0 and zookeeper_has_restarted
