- name: Check whether GlusterFS has run on this host
  stat:
    path: "{{ gluster_home }}/glusterd.info"
  register: gluster_seen

- name: Check whether the brick is still being filled
  stat:
    path: "{{ gluster_incomplete_marker }}"
  register: gluster_marker

- name: Read the volume's definition
  slurp:
    src: "{{ gluster_home }}/vols/{{ gluster_volume }}/info"
  register: gluster_definition
  failed_when: false
  when: gluster_seen.stat.exists

# GlusterFS and Pgpool identify a keeper by its address.
- name: Check that the keepers have their addresses
  assert:
    that: gluster_brick_addresses | symmetric_difference(gluster_servers) | length == 0
    fail_msg: >-
      the keepers' addresses cannot change: the volume is on {{ gluster_brick_addresses | join(', ') }}, but the inventory has
      {{ gluster_servers | join(', ') }}. To replace a keeper, assign the old server's private address to the new one, keep its name
      and place in the inventory, and apply again
    quiet: true
  vars:
    gluster_brick_addresses: "{{ gluster_definition.content | b64decode | regex_findall('(?m)^brick-[0-9]+=(.+):-') }}"
  any_errors_fatal: true
  when: gluster_definition.content is defined
