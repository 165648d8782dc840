- name: Read the registrations from ZooKeeper
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: "{{ item }}"
    op: list
  register: jubatus_status
  run_once: true
  changed_when: false
  failed_when: false
  loop: ["{{ jubatus_actors }}/nodes", "/jubatus/jubaproxies/{{ jubatus_type }}", /jubatus/supervisors]

- name: Show the registered processes
  debug:
    msg: "{{ dict(['servers', 'proxies', 'supervisors'] | zip(jubatus_status.results | map(attribute='children', default=[]))) }}"
  run_once: true
