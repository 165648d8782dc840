# A server that crashes reads these files again, so they change only together with its restart.
- name: Write the server ID
  copy:
    content: "{{ zookeeper_id }}\n"
    dest: "{{ zookeeper_data }}/myid"
    owner: zookeeper
    group: zookeeper
    mode: "0644"
  register: zookeeper_id_file

- name: Write zoo.cfg
  template:
    src: zoo.cfg.j2
    dest: /etc/zookeeper/conf/zoo.cfg
    mode: "0644"
  register: zookeeper_settings_file

- name: Run the server
  import_tasks: unit.yaml
  vars:
    zookeeper_restart_now: true
