- name: Install Pgpool-II
  package:
    name: "{{ [pgpool_package, cluster_system.postgres_client] + ([cluster_system.arping] if pgpool_virtual_ip else []) }}"
    state: present

- name: Open Pgpool's ports to each other and to clients
  firewall:
    ports: "{{ item.ports }}"
    sources: "{{ item.sources }}"
  loop: "{{ pgpool_openings }}"
  loop_control:
    label: "{{ item.ports | join(', ') }}"
  when: cluster_firewall | bool

- name: Create the configuration directory
  file:
    path: "{{ pgpool_etc }}"
    state: directory
    mode: "0755"

- name: Write Pgpool's settings
  template:
    src: pgpool.conf.j2
    dest: "{{ pgpool_etc }}/pgpool.conf"
    owner: root
    group: postgres
    mode: "0640"
  notify: Restart Pgpool

- name: Write the Pgpool node ID
  copy:
    content: "{{ cluster_hosts.index(inventory_hostname) }}\n"
    dest: "{{ pgpool_etc }}/pgpool_node_id"
    owner: postgres
    group: postgres
    mode: "0644"
  notify: Restart Pgpool

- name: Write pool_hba.conf
  template:
    src: pool_hba.conf.j2
    dest: "{{ pgpool_etc }}/pool_hba.conf"
    owner: root
    group: postgres
    mode: "0640"
  notify: Restart Pgpool

- name: Write pool_passwd
  copy:
    content: |
      pgpool:TEXT{{ postgres_pool_password }}
      {{ postgres_user }}:TEXT{{ postgres_password }}
    dest: "{{ pgpool_etc }}/pool_passwd"
    owner: postgres
    group: postgres
    mode: "0600"
  notify: Restart Pgpool

- name: Write the administrator's credentials
  copy:
    content: "pgpool:{{ postgres_pool_password | hash('md5') }}\n"
    dest: "{{ pgpool_etc }}/pcp.conf"
    owner: postgres
    group: postgres
    mode: "0600"
  notify: Restart Pgpool

- name: Write the failover password file
  copy:
    content: "*:*:*:pgpool:{{ postgres_pool_password }}\n"
    dest: "{{ pgpool_etc }}/failover.pass"
    owner: postgres
    group: postgres
    mode: "0600"

- name: Write the failover script
  template:
    src: failover.sh.j2
    dest: "{{ pgpool_etc }}/failover.sh"
    mode: "0755"

- name: Create the systemd drop-in directory
  file:
    path: /etc/systemd/system/{{ pgpool_unit }}.service.d
    state: directory
    mode: "0755"

- name: Write the systemd drop-in
  template:
    src: cluster.conf.j2
    dest: /etc/systemd/system/{{ pgpool_unit }}.service.d/cluster.conf
    mode: "0644"
  notify: Restart Pgpool

- name: Use the new settings
  meta: flush_handlers

- name: Run Pgpool
  service:
    name: "{{ pgpool_unit }}"
    state: started
    enabled: true

- name: Wait until Pgpool accepts connections
  wait_for:
    host: "{{ cluster_address }}"
    port: "{{ pgpool_port }}"
    timeout: "{{ cluster_timeout }}"
