# The packages for hosts that store the files, and for hosts that only mount them.
gluster_package: "{{ cluster_system.gluster }}"
gluster_client_package: "{{ cluster_system.gluster_client }}"

# The volume's name, and its brick directory on the keepers.
gluster_volume: shared
gluster_brick: /var/lib/shared

# Volume options for `gluster volume set`. Unless it is set here, `auth.allow` lists the cluster's hosts.
gluster_volume_options:
  network.ping-timeout: "10"

# How many seconds a replaced keeper may take to copy all files.
gluster_heal_timeout: 3600
