- name: Derive the node's ID from its key
  command: "{{ quorum_bootnode_path }} --nodekey {{ quorum_data }}/nodekey --writeaddress"
  register: quorum_told
  changed_when: false

- name: Write the id beside the key
  copy:
    content: "{{ quorum_told.stdout | trim }}\n"
    dest: "{{ quorum_data }}/nodekey.id"
    owner: "{{ quorum_user }}"
    group: "{{ quorum_user }}"
    mode: "0644"
