- name: Check whether GlusterFS has run on this host
  stat:
    path: "{{ gluster_home }}/glusterd.info"
  register: gluster_seen
