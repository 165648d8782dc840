- name: Check whether GlusterFS has run on this host
  stat:
    path: "{{ gluster_home }}/glusterd.info"
  register: gluster_seen

- name: Read the volume's definition
  slurp:
    src: "{{ gluster_home }}/vols/{{ gluster_volume }}/info"
  register: gluster_definition
  failed_when: false
  when: gluster_seen.stat.exists

# GlusterFS and Pgpool know a keeper by its address and its place in the group.
- name: Check that the keepers have their addresses
  assert:
    that: gluster_lost | length == 0
    fail_msg: >-
      the volume has a copy on {{ gluster_lost | join(', ') }}, which is not among the first three hosts of the group. To replace a keeper,
      give the new server the name, address and place in the inventory of the old one, and apply again
    quiet: true
  vars:
    gluster_lost: >-
      {{ gluster_definition.content | b64decode | regex_findall('(?m)^brick-[0-9]+=(.+):-') | difference(gluster_servers) }}
  any_errors_fatal: true
  when: gluster_definition.content is defined
