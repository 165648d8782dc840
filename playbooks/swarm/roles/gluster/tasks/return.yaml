# A host that lost all its data gets the identity that its peers have on record, and an empty brick that they heal.
- name: Read the volume's details from another host
  command: gluster --xml volume info {{ gluster_volume }}
  delegate_to: "{{ gluster_first }}"
  register: gluster_told
  changed_when: false
  check_mode: false

- name: Set the volume ID on the empty brick
  command: setfattr -n trusted.glusterfs.volume-id -v 0x{{ gluster_volume_id | replace('-', '') }} {{ gluster_brick }}

- name: Prepare the brick for healing
  file:
    path: "{{ gluster_brick }}/.glusterfs"
    state: directory
    mode: "0700"
  notify: Fill the copy

- name: Create the peers directory
  file:
    path: "{{ gluster_home }}/peers"
    state: directory
    mode: "0755"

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
