- name: Wait until exactly the expected supervisors are registered
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: /jubatus/supervisors
    op: list
  register: jubatus_visors
  until: >-
    jubatus_visors.children | default([]) | intersect(jubatus_supervisors) | length > 0
    and jubatus_visors.children | select('match', jubatus_checked_pattern)
        | difference(jubatus_members | map(attribute='jubatus_supervisors') | flatten) | length == 0
  retries: "{{ jubatus_timeout }}"
  delay: 1
  changed_when: false
