# Finds the hosts that have the chain's validator keys. It searches for the public keys, so no private key leaves its host.
- name: Look for validator keys on this node
  find:
    paths: "{{ loom_home }}/chaindata/config"
    patterns: "{{ loom_validator_files }}"
    contains: .*{{ item | regex_escape }}
  loop: "{{ loom_validators + ([loom_backup.validator] if inventory_hostname in loom_restored_hosts else []) }}"
  register: loom_key_search
  when: loom_has_genesis or loom_node.has_blocks

- name: Record this node's validator
  set_fact:
    loom_node: "{{ loom_node | combine({'validator': loom_matches | map(attribute='item') | first | default('')}) }}"
  vars:
    loom_matches: "{{ loom_key_search.results | selectattr('matched', 'defined') | selectattr('matched') | list }}"

- name: Look for validator keys on the nodes that are not in this run
  find:
    paths: "{{ loom_inventory[item.0].home }}/chaindata/config"
    patterns: "{{ loom_validator_files }}"
    contains: .*{{ item.1 | regex_escape }}
  loop: "{{ loom_missing | difference(loom_unread) | product(loom_validators) | list }}"
  delegate_to: "{{ item.0 }}"
  run_once: true
  register: loom_missing_key_search

- name: Record the validators of those nodes
  set_fact:
    loom_node: "{{ hostvars[item.0].loom_node | combine({'validator': item.1}) }}"
  loop: "{{ loom_missing_key_search.results | selectattr('matched') | map(attribute='item') | list }}"
  delegate_to: "{{ item.0 }}"
  delegate_facts: true
  run_once: true
