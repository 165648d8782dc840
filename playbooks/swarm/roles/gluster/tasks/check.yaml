- name: Check that this host's copy is complete
  shell: "{{ gluster_heal_check }}"
  register: gluster_healed
  until: gluster_healed.rc == 0
  retries: 12
  delay: 5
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
