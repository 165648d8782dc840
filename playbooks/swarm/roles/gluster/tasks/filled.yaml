# Until then, losing another keeper can lose files.
- name: Wait until the new brick is complete
  shell: "{{ gluster_heal_check }}"
  register: gluster_healed
  until: gluster_healed.rc == 0
  retries: "{{ gluster_heal_timeout | int // 3 }}"
  delay: 3
  changed_when: false
  when: gluster_is_incomplete

- name: Mark the brick as complete
  file:
    path: "{{ gluster_incomplete_marker }}"
    state: absent
  when: gluster_is_incomplete
