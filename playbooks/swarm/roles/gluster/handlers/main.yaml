- name: Fill the copy
  command: gluster volume heal {{ gluster_volume }} full
  register: gluster_filled
  until: gluster_filled.rc == 0
  retries: "{{ cluster_timeout }}"
  delay: 1

# Until then, losing another keeper loses files.
- name: Wait until the copy is complete
  listen: Fill the copy
  shell: "{{ gluster_heal_check }}"
  register: gluster_healed
  until: gluster_healed.rc == 0
  retries: "{{ gluster_heal_timeout | int // 5 }}"
  delay: 5
  changed_when: false
