- name: Inspect the current state
  include_tasks: observe.yaml

- name: Make the node {{ quorum_state }}
  include_tasks: present.yaml
  when: quorum_state == 'present'

# It votes until it has left, so the new nodes must be able to reach it.
- name: Open the ports of a leaving member
  firewall:
    ports: "{{ quorum_peer_ports }}"
    sources: "{{ quorum_peer_sources }}"
  when: quorum_state == 'absent' and quorum_is_member and quorum_joining | length > 0 and quorum_firewall | bool

# Raft drops a membership change while another is pending. Every host therefore follows the next three loops, and only one acts at a time.
- name: Remove the stopped members that are no longer wanted
  include_tasks: remove.yaml
  loop: "{{ quorum_stopped_removals }}"
  loop_control:
    loop_var: quorum_member
    label: "{{ quorum_member.address }}"
  vars:
    quorum_via: "{{ quorum_gateway }}"

- name: Join the cluster
  include_tasks: join.yaml
  loop: "{{ quorum_joining }}"
  loop_control:
    loop_var: quorum_newcomer

- name: Remove the running members that are leaving
  include_tasks: remove.yaml
  loop: "{{ quorum_running_removals }}"
  loop_control:
    loop_var: quorum_member
    label: "{{ quorum_member.address }}"
  vars:
    quorum_via: "{{ quorum_witness }}"

- name: Make the node {{ quorum_state }}
  include_tasks: absent.yaml
  when: quorum_state == 'absent'

# The check counts the members, so it must follow the removal of other nodes.
- name: Check the nodes
  include_tasks: check.yaml
  when: quorum_state == 'present' and not quorum_restart_later | bool

# The nodes in service are checked after their update, which may be what repairs them.
- name: Check a node that has just started
  include_tasks: health.yaml
  when: quorum_state == 'present' and quorum_is_unproven | default(false)

- name: List the nodes for load balancers
  template:
    src: "{{ quorum_balancer }}.j2"
    dest: "{{ quorum_backends }}"
    mode: "0644"
  when: quorum_backends | length > 0 and quorum_state == 'present'
