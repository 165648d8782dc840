- name: Create the server's user
  user:
    name: zookeeper
    system: true
    home: /var/lib/zookeeper
    create_home: false
    shell: /usr/sbin/nologin

- name: Unpack the release
  unarchive:
    src: "{{ zookeeper_archive }}"
    dest: /opt
    remote_src: "{{ '://' in zookeeper_archive }}"
    owner: root
    group: root
    exclude: ["{{ zookeeper_unpacked | basename }}/docs"]
    creates: "{{ zookeeper_unpacked }}/lib"

- name: Create the configuration directory
  file:
    path: /etc/zookeeper/conf
    state: directory
    mode: "0755"
