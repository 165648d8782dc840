# `loom init` refuses to run if a key exists, so the backup replaces the keys that it has generated.
- name: Read the generated validator
  slurp:
    path: "{{ loom_home }}/{{ loom_genesis_paths[0] }}"
  register: loom_generated_genesis

# After `loom reset` on all nodes, these entries found the next chain.
- name: Name the restored validator in the node's own genesis # noqa: command-instead-of-module
  command:
    cmd: "{{ loom_as_user }}sed --sandbox -i -f - {{ loom_genesis_paths | join(' ') }}"
    chdir: "{{ loom_home }}"
    stdin: |
      s:{{ loom_generated.pub_key.value }}:{{ loom_backup.validator }}:
      s:{{ loom_generated.address | default(loom_backup.address, true) }}:{{ loom_backup.address }}:
  vars:
    loom_generated: "{{ (loom_generated_genesis.content | b64decode | from_json).validators[0] }}"
  when: loom_generated.pub_key.value not in loom_validators

- name: Forget the generated peer ID
  file:
    path: "{{ loom_home }}/nodekey"
    state: absent
  when: loom_has_peer_id

# The node records its last vote in the key file. With `copy`, that would be drift, and an undo could rewind it.
- name: Write the keys from the backup
  command:
    cmd: "{{ loom_as_user }}sh -c 'umask 077 && cat >{{ item }}.new && mv {{ item }}.new {{ item }}'"
    chdir: "{{ loom_home }}"
    stdin: "{{ (loom_backup.encrypted_keys | unvault(loom_backup_password) | from_json)[item] | to_json }}"
  loop: "{{ loom_key_paths }}"
  no_log: true
