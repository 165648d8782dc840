# GlusterFS notices that a brick lacks a file only if the file is marked, or when a client looks it up.
- name: Look up every shared file
  command: find {{ gluster_mount | quote }} -ignore_readdir_race -size -0
  changed_when: false
  when: cluster_keeps

- name: Check that every brick is complete
  shell: "{{ gluster_heal_check }}"
  register: gluster_healed
  until: gluster_healed.rc == 0
  retries: "{{ cluster_timeout | int // 3 }}"
  delay: 3
  changed_when: false
  when: cluster_keeps

- name: Write a file on every host
  copy:
    content: "{{ inventory_hostname }}\n"
    dest: "{{ gluster_mount }}/.check-{{ inventory_hostname }}"
    mode: "0600"
  changed_when: false

- name: Read the test files of all hosts
  slurp:
    src: "{{ gluster_mount }}/.check-{{ item }}"
  loop: "{{ cluster_in_run }}"
  register: gluster_read
  until: gluster_read is success
  retries: 10
  delay: 1

- name: Check the contents of the test files
  assert:
    that: gluster_read.results | map(attribute='content') | map('b64decode') | map('trim') | list == gluster_read.results | map(attribute='item') | list
    fail_msg: the files differ between hosts
    quiet: true

- name: Remove the test files
  file:
    path: "{{ gluster_mount }}/.check-{{ inventory_hostname }}"
    state: absent
  changed_when: false
