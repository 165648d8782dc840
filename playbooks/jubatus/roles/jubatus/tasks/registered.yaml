- name: Wait until just the cluster's servers are registered
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ jubatus_actors }}/nodes"
    op: list
  register: jubatus_listed
  until: >-
    (jubatus_listed.children | default([]) | select('match', jubatus_checked_pattern) | sort)
    == (jubatus_members | map(attribute='jubatus_nodes') | flatten | sort)
  retries: "{{ jubatus_timeout }}"
  delay: 1
  changed_when: false
  failed_when: >-
    (jubatus_listed.children | default([]) | select('match', jubatus_checked_pattern) | sort)
    != (jubatus_members | map(attribute='jubatus_nodes') | flatten | sort)

- name: Wait until just their supervisors and proxies are registered
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ item.folder }}"
    op: list
  register: jubatus_others
  until: >-
    (jubatus_others.children | default([]) | select('match', jubatus_checked_pattern) | sort)
    == (jubatus_members | map(attribute='jubatus_seat') | map('regex_replace', '$', '_' ~ item.port) | sort)
  retries: "{{ jubatus_timeout }}"
  delay: 1
  changed_when: false
  loop:
    - {folder: /jubatus/supervisors, port: "{{ jubatus_visor_port }}"}
    - {folder: "/jubatus/jubaproxies/{{ jubatus_type }}", port: "{{ jubatus_proxy_port }}"}
  loop_control:
    label: "{{ item.folder }}"
