# A new chain is merged from each node's own genesis. That may be a copy of a merged one, or older than a key that was replaced by hand.
- name: Check the founders, or stop all hosts
  any_errors_fatal: true
  vars:
    loom_own_keys: "{{ loom_own.results[0].own.validators | map(attribute='pub_key.value') | list }}"
  block:
    - name: Read the node's own genesis
      genesis:
        path: "{{ loom_home }}/{{ item }}"
        state: own
        owner: "{{ loom_owner }}"
        group: "{{ loom_owner }}"
      loop: "{{ loom_genesis_paths }}"
      register: loom_own

    - name: Look for the key of the node's own validator
      find:
        paths: "{{ loom_home }}/chaindata/config"
        patterns: "{{ loom_validator_files }}"
        contains: .*{{ loom_own_keys[0] | regex_escape }}
      register: loom_own_key_search

    - name: Check that every validator belongs to a node
      assert:
        that:
          - loom_own_keys | length == 1 and loom_own_key_search.matched > 0
          - loom_own.results[1].own.contracts | selectattr('init.validators', 'defined') | map(attribute='init.validators') | flatten
            | map(attribute='pubKey') | difference(loom_own_keys) | length == 0
        fail_msg: >-
          a new chain would get a validator that {{ inventory_hostname }} does not have. In its genesis.json.own and
          chaindata/config/genesis.json.own, list only the key of priv_validator.json
        quiet: true
