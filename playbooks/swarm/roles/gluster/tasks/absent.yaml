- name: Unmount the shared volume
  mount:
    path: "{{ gluster_mount }}"
    state: absent

- name: Check whether GlusterFS is set up
  stat:
    path: "{{ gluster_home }}/glusterd.info"
  register: gluster_found

- name: Stop GlusterFS
  service:
    name: glusterd
    state: stopped
    enabled: false
  when: gluster_found.stat.exists

- name: Close the GlusterFS ports
  firewall:
    ports: "{{ gluster_ports }}"
    sources: "{{ cluster_addresses.values() | list }}"
    state: absent
  when: cluster_firewall | bool and cluster_keeps

- name: Stop filtering the ports of GlusterFS
  firewall:
    ports: "{{ gluster_ports }}"
    state: absent
  when: cluster_firewall | bool and cluster_keeps

- name: Remove GlusterFS
  package:
    name: ["{{ gluster_package }}", "{{ gluster_client_package }}"]
    state: absent
    purge: "{{ cluster_system.purge | default(omit) }}"

- name: Remove the GlusterFS brick, state, logs and configuration
  file:
    path: "{{ item }}"
    state: absent
  loop: ["{{ gluster_brick }}", "{{ gluster_home }}", /var/log/glusterfs, /etc/glusterfs]
