# Checks the backups of the hosts in `loom_restore`, and that no machine still uses their keys. Changes nothing.
- name: Check the restore, or stop all hosts
  any_errors_fatal: true
  block:
    - name: Check that the hosts to restore are in this run
      assert:
        that: loom_restored_hosts is subset(ansible_play_hosts)
        fail_msg: "loom_restore names {{ loom_restored_hosts | difference(ansible_play_hosts) | join(', ') }}, which is not in this run"
        quiet: true

    - name: Check the restore of a node that lacks its key
      when: inventory_hostname in loom_restored_hosts and loom_node.validator != loom_backup.validator
      block:
        - name: Check that the restore replaces no key that is in use
          assert:
            that: not loom_node.has_blocks and loom_node.validator not in loom_validators
            fail_msg: >-
              {{ inventory_hostname }} is a node with other keys. To delete them and its blocks, first apply with
              `-e loom_state=absent --limit {{ inventory_hostname }}`
            quiet: true

        - name: Check that every node was read
          assert:
            that: loom_unread | length == 0
            fail_msg: >-
              cannot read {{ loom_unread | join(', ') }}, which may have the same key. Restore such a host in the same run, or delete it
              from the inventory
            quiet: true

        - name: Check that the backup belongs to this chain
          assert:
            that: loom_backup.validator in loom_validators or loom_backup.founders == loom_validators
            fail_msg: no node has blocks of the chain that {{ loom_backup_path }} was taken from
            quiet: true

        - name: Check that the password decrypts the backup
          assert:
            that: loom_backup.encrypted_keys | unvault(loom_backup_password) | length > 0
            quiet: true

        - name: Request the peers of the other nodes
          uri:
            url: http://127.0.0.1:{{ hostvars[item].loom_rpc_port | default(loom_rpc_port) }}/net_info
          loop: "{{ loom_holders | map(attribute='host') | list }}"
          delegate_to: "{{ item }}"
          register: loom_witnesses
          check_mode: false
          changed_when: false
          failed_when: false

        - name: Check that the previous machine has left the network
          assert:
            that: loom_answers | length > 0 and loom_backup.id not in loom_answers | flatten | map(attribute='node_info.id')
            fail_msg: >-
              {{ 'a machine with the keys of ' ~ inventory_hostname ~ ' is still connected. Stop it for good' if loom_answers
                 else 'no node answers, so the keys of ' ~ inventory_hostname ~ ' may still be in use. Start the other nodes' }}
            quiet: true
          vars:
            loom_answers: "{{ loom_witnesses.results | selectattr('json.result.peers', 'defined') | map(attribute='json.result.peers') | list }}"

        - name: Record the restored identity
          set_fact:
            loom_node: "{{ loom_node | combine({'id': loom_backup.id, 'validator': loom_backup.validator, 'is_restored': true}) }}"
