# Updates the node's program and unit, and restarts it if they, its key or its node list have changed. Run this on one host at a time.
- name: Check whether the program changes
  import_tasks: program.yaml
  check_mode: true

- name: Check whether the unit changes
  import_tasks: unit.yaml
  check_mode: true
  when: quorum_program is not changed

- name: Decide whether to restart the node
  set_fact:
    quorum_outdated: "{{ quorum_program is changed or quorum_unit is changed }}"

- name: Check that the cluster can spare the node
  when: quorum_outdated
  block:
    # Otherwise each repetition of a bad update would take down one more node.
    - name: Check that no updated node is failing
      assert:
        that: quorum_failing | length == 0
        fail_msg: "{{ quorum_failing | join(', ') }} failed with the new settings, so {{ inventory_hostname }} is left as it is"
        quiet: true
      vars:
        quorum_failing: >-
          {{ quorum_nodes | map('extract', hostvars) | selectattr('quorum_is_unproven', 'defined') | selectattr('quorum_is_unproven')
             | map(attribute='inventory_hostname') | list }}

    # With one or two voters, a restart interrupts the chain even if all are active.
    - name: Wait until enough other members are active to keep the chain running
      uri:
        url: "{{ quorum_url }}"
        method: POST
        body_format: json
        body: {jsonrpc: "2.0", id: 1, method: raft_cluster, params: []}
      register: quorum_view
      until: >-
        quorum_voters | length > 0
        and (quorum_voters is all or (quorum_voters | select | list | length - 1) * 2 > quorum_voters | length)
      retries: "{{ quorum_timeout }}"
      delay: 1
      changed_when: false

- name: Update the program
  import_tasks: program.yaml

- name: Update the unit
  import_tasks: unit.yaml

- name: Record where the node answers
  set_fact:
    quorum_url: "{{ quorum_rpc }}"

- name: Check the restarted node
  include_tasks: health.yaml
  when: quorum_outdated
