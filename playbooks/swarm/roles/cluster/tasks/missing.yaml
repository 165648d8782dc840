- name: Gather facts from the keepers that are not in this run
  setup:
    gather_subset: ["!all"]
  loop: "{{ cluster_missing_keepers }}"
  delegate_to: "{{ item }}"
  delegate_facts: true
  run_once: true
  ignore_unreachable: true
  failed_when: false
  register: cluster_probed

- name: Check that the address of every host is known
  assert:
    that: cluster_unresolved | length == 0
    fail_msg: >-
      the address of {{ cluster_unresolved | join(', ') }} cannot be taken from the inventory. Set it there without using facts, or run
      the playbook on all hosts
    quiet: true
  any_errors_fatal: true

- name: Inspect the components on the keepers that are not in this run
  include_role:
    name: "{{ cluster_part }}"
    tasks_from: missing
  loop: [swarm, gluster, postgres]
  loop_control:
    loop_var: cluster_part
  when: cluster_missing_keepers | length > 0

- name: Check the application's image archives
  include_role:
    name: stack
    tasks_from: missing
