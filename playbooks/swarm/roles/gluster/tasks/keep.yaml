- name: Open GlusterFS' ports
  firewall:
    ports: "{{ gluster_ports }}"
    sources: "{{ cluster_addresses.values() | list }}"
  when: cluster_firewall | bool

- name: Install what tells SELinux about folders
  package:
    name: policycoreutils-python-utils
    state: present
  when: cluster_selinux | bool

- name: Let SELinux give GlusterFS the copy
  sefcontext:
    target: "{{ gluster_brick }}(/.*)?"
    setype: glusterd_brick_t
  when: cluster_selinux | bool

- name: Create the brick directory
  file:
    path: "{{ gluster_brick }}"
    state: directory
    mode: "0755"
    setype: "{{ 'glusterd_brick_t' if cluster_selinux | bool else omit }}"

- name: Rejoin with the host's previous identity
  include_tasks: return.yaml
  when: gluster_returns

- name: Run GlusterFS
  service:
    name: glusterd
    state: started
    enabled: true

- name: Fill the copy
  include_tasks: fill.yaml
  when: gluster_is_incomplete

- name: Bring the hosts together
  gluster_peer:
    nodes: "{{ gluster_servers }}"
  when: inventory_hostname == gluster_first

- name: Make the volume
  gluster_volume:
    name: "{{ gluster_volume }}"
    cluster: "{{ gluster_servers }}"
    bricks: "{{ gluster_brick }}"
    replicas: "{{ gluster_servers | length }}"
    # The volume holds the application's keys, and any address may mount it by default.
    options: "{{ {'auth.allow': cluster_addresses.values() | join(',')} | combine(gluster_volume_options) }}"
    force: true
    state: present
  # The other peers take a moment to discover each other after the probe.
  register: gluster_made
  until: gluster_made is success
  retries: 30
  delay: 1
  when: inventory_hostname == gluster_first
