# Every node is asked, whatever --limit selects. One that this run leaves out may have no keys yet.
- name: Identify the nodes
  script: >-
    cometbft-node identify {{ hostvars[item].private_ip | quote }}
    {{ 'validator' if item in must_vote or 'cometbft_restored_key' in hostvars[item] else '' }}
    {{ '' if item in ansible_play_hosts else '|| echo {}' }}
  delegate_to: "{{ item }}"
  loop: "{{ groups.cometbft }}"
  run_once: true
  register: identities
  changed_when: false
  check_mode: false
  ignore_unreachable: true

- name: Check that no two nodes share a key
  assert:
    that: key not in others | map('extract', nodes) | map(attribute='key', default='') and key not in restored_elsewhere
    fail_msg: Another node has the key {{ key }}, and both would sign. Each node needs its own
    quiet: true
  vars:
    key: "{{ (cometbft_restored_key | from_yaml).address if cometbft_restored_key is defined else nodes[inventory_hostname].key }}"
    others: "{{ groups.cometbft | difference([inventory_hostname]) }}"
    restored_elsewhere: >-
      {{ others | map('extract', hostvars, 'cometbft_restored_key') | select('defined') | map('from_yaml') | map(attribute='address') }}
  any_errors_fatal: true

- name: Restore a validator's key
  when: cometbft_restored_key is defined and restored.address != own.key
  vars:
    restored: "{{ cometbft_restored_key | from_yaml }}"
    own: "{{ nodes[inventory_hostname] }}"
    views: "{{ chain.results | selectattr('rc', 'defined') | selectattr('rc', 'eq', 0) | map(attribute='stdout') | map('from_json') }}"
    voters: "{{ views | map(attribute='validators') | flatten }}"
  any_errors_fatal: true
  block:
    - name: Check that the present key is not in the genesis
      assert: {that: not own.in_genesis, fail_msg: "This node's key is in the genesis, so it is not replaced", quiet: true}
    - name: Watch the chain
      script: cometbft-node watch {{ restored.address | quote }}
      delegate_to: "{{ item }}"
      loop: "{{ groups[validators] }}"
      register: chain
      changed_when: false
      failed_when: false
      ignore_unreachable: true
    - name: Check that the key can be restored
      assert: {that: problem == '', fail_msg: "{{ problem }}", quiet: true}
      vars:
        problem: >-
          {{ "No validator answers, so the chain's height is unknown. Start one first" if not views
          else "This node's key is a validator's, so it is not replaced" if own.key in voters
          else "The restored key is not that of a validator" if restored.address not in voters
          else "The restored key still signs. Stop its former host for good" if views | map(attribute='signs') is any else '' }}
    # This is a command, so that no undo takes the key away or lowers its signing state.
    - name: Install the key
      shell:
        cmd: >-
          { [ ! -e /etc/systemd/system/cometbft.service ] || systemctl stop cometbft; } &&
          runuser -u cometbft -- /usr/local/bin/cometbft-node restore {{ views | map(attribute='height') | max | int }}
        stdin: "{{ restored | to_json }}"
      no_log: true
