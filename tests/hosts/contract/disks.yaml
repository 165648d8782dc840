# Partitions, file systems, mounts and LVM.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create a partition
      parted: {device: /var/partitioned.img, number: 1, state: present, label: gpt, name: data}
    - name: Create a file system
      filesystem: {dev: /var/data.img, fstype: ext4}
    - name: Mount the file system
      mount: {path: /mnt/data, src: /var/data.img, fstype: ext4, opts: 'loop,nofail', state: mounted}
    - name: Create a volume group
      lvg: {vg: data, pvs: [/dev/disk-a]}
    - name: Create a logical volume
      # The kernel has no device mapper, so the volume cannot be activated.
      lvol: {vg: data, lv: home, size: 8m, active: false}
