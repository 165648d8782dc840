# A host that lost all its data gets the identity that its peers have on record.
- name: Read the volume's details from another host
  command: gluster --xml volume info {{ gluster_volume }}
  delegate_to: "{{ gluster_first }}"
  register: gluster_told
  changed_when: false
  check_mode: false

- name: Create the peers directory
  file:
    path: "{{ gluster_home }}/peers"
    state: directory
    mode: "0755"

# The file remains until the brick is complete, so that the next apply finishes an interrupted replacement.
- name: Prepare the brick for healing
  copy:
    content: ""
    dest: "{{ gluster_incomplete_marker }}"
    mode: "0644"

- name: Write the entry for one peer
  copy:
    content: |
      uuid={{ gluster_host_ids[cluster_addresses[gluster_first]] }}
      state=3
      hostname1={{ cluster_addresses[gluster_first] }}
    dest: "{{ gluster_home }}/peers/{{ gluster_host_ids[cluster_addresses[gluster_first]] }}"
    mode: "0600"

- name: Restore the host's UUID
  lineinfile:
    path: "{{ gluster_home }}/glusterd.info"
    regexp: ^UUID=
    line: UUID={{ gluster_host_ids[cluster_address] }}
    create: true
    mode: "0600"
