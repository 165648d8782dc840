- name: Check that the proxy's clients are declared
  assert:
    that: jubatus_clients | type_debug == 'list'
    fail_msg: >-
      every client of the proxy can train or clear the model, so set jubatus_clients to a list of the addresses and networks that may
      connect, such as [10.0.0.0/24]. To allow everybody, set it to [any]
    quiet: true
  when: jubatus_firewall | bool and jubatus_state != 'absent'
  any_errors_fatal: true
