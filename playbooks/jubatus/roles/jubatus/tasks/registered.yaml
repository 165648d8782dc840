# The znode does not exist until a server has run.
- name: Check whether a stopped cluster has ever run
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ jubatus_actors }}/nodes"
    op: list
  register: jubatus_has_run
  changed_when: false
  failed_when: false
  when: jubatus_server_count == 0

- name: Wait until exactly the expected servers are registered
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
  when: not jubatus_uses_jubactl and jubatus_may_have_servers

# The supervisors choose the addresses and ports of their servers.
- name: Wait until the right number of servers is registered
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ jubatus_actors }}/nodes"
    op: list
  register: jubatus_counted
  until: jubatus_counted.children | default([]) | length == jubatus_server_count
  retries: "{{ jubatus_timeout }}"
  delay: 1
  changed_when: false
  when: jubatus_uses_jubactl and not jubatus_is_partial_run and jubatus_may_have_servers

- name: Wait until the supervisors are registered
  import_tasks: supervisors.yaml
  when: jubatus_uses_jubactl

- name: Wait until exactly the expected proxies are registered
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: /jubatus/jubaproxies/{{ jubatus_type }}
    op: list
  register: jubatus_proxies
  until: >-
    (jubatus_proxies.children | default([]) | select('match', jubatus_checked_pattern) | sort)
    == (jubatus_members | map(attribute='jubatus_seat') | map('regex_replace', '$', '_' ~ jubatus_proxy_port) | sort)
  retries: "{{ jubatus_timeout }}"
  delay: 1
  changed_when: false
