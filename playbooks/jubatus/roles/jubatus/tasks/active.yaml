# A server registers in `actives` once it has copied the model from another server, or has found no other. Proxies use only those servers.
- name: Wait until the servers are active
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ jubatus_actors }}/actives"
    op: list
  register: jubatus_actives
  until: >-
    jubatus_active | length >= jubatus_server_count if jubatus_uses_jubactl
    else jubatus_nodes | difference(jubatus_active + jubatus_excused | default([])) | length == 0
  retries: "{{ jubatus_timeout }}"
  delay: 1
  changed_when: false
  when: jubatus_state == 'started'
