- name: Inspect the current state
  include_tasks: observe.yaml

- name: Make the node {{ quorum_state }}
  include_tasks: "{{ quorum_state }}.yaml"

# The check counts the members, so it must follow the removal of other nodes.
- name: Check the nodes
  include_tasks: check.yaml
  when: quorum_state == 'present'

- name: List the nodes for load balancers
  template:
    src: "{{ quorum_balancer }}.j2"
    dest: "{{ quorum_backends }}"
    mode: "0644"
  when: quorum_backends | length > 0 and quorum_state == 'present'
