- name: Install GlusterFS
  package:
    name: "{{ [gluster_client_package] + ([gluster_package] if cluster_keeps else []) }}"
    state: present

- name: Set up a replica of the volume
  include_tasks: keep.yaml
  when: cluster_keeps

# Only containers that Docker confines (`selinux-enabled` in its daemon.json) need it.
- name: Let SELinux give containers the mounted files
  seboolean:
    name: virt_sandbox_use_fusefs
    state: true
    persistent: true
  when: cluster_selinux | bool

- name: Mount the shared volume
  mount:
    path: "{{ gluster_mount }}"
    src: "{{ gluster_source }}"
    fstype: glusterfs
    opts: "{{ gluster_options }}"
    state: mounted
  # A rejoining host takes a moment after startup to discover the volume.
  register: gluster_mounted
  until: gluster_mounted is success
  retries: 30
  delay: 1
