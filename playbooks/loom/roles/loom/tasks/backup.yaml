- name: Check that there is a password
  assert:
    that: loom_backup_password | length > 0
    fail_msg: set loom_backup_password, which encrypts the keys
    quiet: true

- name: Read the node's keys, ID and genesis
  slurp:
    path: "{{ loom_home }}/{{ item }}"
  loop: "{{ loom_key_paths + ['nodekey', loom_genesis_paths[0]] }}"
  register: loom_node_files
  no_log: true

- name: Keep the keys on the controller
  delegate_to: localhost
  become: false
  vars:
    ansible_become: false
    loom_contents: "{{ loom_node_files.results | map(attribute='content') | map('b64decode') | list }}"
    loom_keys: "{{ loom_contents[:2] | map('from_json') | list }}"
  block:
    - name: Create the directory for backups
      file:
        path: "{{ loom_backup_directory }}"
        state: directory
        mode: "0700"
      throttle: 1
      when: loom_backup_directory is not directory

    # It may be the only copy of a lost validator's key, so it is never replaced.
    - name: Check that an existing backup has the node's keys
      assert:
        that: >-
          (loom_backup.encrypted_keys | unvault(loom_backup_password) | from_json).values() | map(attribute='priv_key.value') | sort
          == loom_keys | map(attribute='priv_key.value') | sort
        fail_msg: "{{ loom_backup_path }} has other keys than the node. Restore them with loom_restore, or move the file away"
        quiet: true
      when: loom_backup_path is exists

    - name: Write the encrypted keys
      copy:
        content: "{{ loom_new_backup | to_nice_json }}\n"
        dest: "{{ loom_backup_path }}"
        force: false
        mode: "0600"
      vars:
        loom_new_backup:
          id: "{{ loom_contents[2] | trim }}"
          validator: "{{ loom_keys[1].pub_key.value }}"
          address: "{{ loom_keys[1].address }}"
          founders: "{{ (loom_contents[3] | from_json).validators | map(attribute='pub_key.value') | list }}"
          encrypted_keys: "{{ dict(loom_key_paths | zip(loom_keys)) | to_json | vault(loom_backup_password) }}"
      diff: false
      when: loom_backup_path is not exists
