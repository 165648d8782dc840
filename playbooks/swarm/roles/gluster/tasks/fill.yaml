# `reset-brick` marks the other bricks as the sources. An empty brick that is merely started counts as complete.
- name: Wait until the peers have sent the volume's definition
  command: gluster volume info {{ gluster_volume }}
  register: gluster_received
  until: gluster_received.rc == 0
  retries: "{{ cluster_timeout }}"
  delay: 1
  changed_when: false

# glusterd recognises a received brick as its own only after a restart.
- name: Restart GlusterFS
  service:
    name: glusterd
    state: restarted

- name: Set the volume ID on the empty brick
  shell: |
    gluster --mode=script volume reset-brick {{ gluster_volume }} {{ gluster_own_brick }} start &&
    gluster --mode=script volume reset-brick {{ gluster_volume }} {{ gluster_own_brick }} {{ gluster_own_brick }} commit force
  vars:
    gluster_own_brick: "{{ (cluster_address ~ ':' ~ gluster_brick) | quote }}"
  register: gluster_reset
  until: gluster_reset.rc == 0
  retries: "{{ cluster_timeout | int // 3 }}"
  delay: 3
  throttle: 1
