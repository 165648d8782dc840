- name: Determine the servers' addresses
  include_tasks: seat.yaml
  when: jubatus_state != 'absent'

- name: Check that all processes have registered
  include_tasks: registered.yaml
  when: jubatus_state != 'absent'

- name: Check that the servers have the model
  include_tasks: active.yaml
  when: jubatus_state != 'absent'
