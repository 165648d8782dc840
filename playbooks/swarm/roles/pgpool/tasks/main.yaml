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

- name: Write the failover password file
  copy:
    content: "*:*:*:pgpool:{{ postgres_pool_password }}\n"
    dest: "{{ pgpool_etc }}/failover.pass"
    owner: postgres
    group: postgres
    mode: "0600"

- name: Write the administrator's password file
  copy:
    content: "*:*:pgpool:{{ postgres_pool_password }}\n"
    dest: "{{ pgpool_etc }}/pcp.pass"
    mode: "0600"

- name: Write the failover script
  template:
    src: failover.sh.j2
    dest: "{{ pgpool_etc }}/failover.sh"
    mode: "0755"

# A Pgpool exits if it joins others that have different members or another key, so those hosts restart together.
- name: Check whether the Pgpool has the current members
  copy:
    content: "{{ pgpool_members_digest }}\n"
    dest: "{{ pgpool_etc }}/members.sha256"
    mode: "0600"
  check_mode: true
  register: pgpool_members

- name: Configure the Pgpools in waves
  include_tasks: configure.yaml
  loop: "{{ pgpool_waves }}"
  loop_control:
    loop_var: pgpool_wave

- name: Make Pgpool use the primary
  include_tasks: attach.yaml
  when: inventory_hostname == postgres_primary
