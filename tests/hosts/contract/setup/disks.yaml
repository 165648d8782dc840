# Disk images and loop devices.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create /dev/disk-a and restrict LVM to the test's loop devices
      shell: "{{ (lookup('file', '../../../differential/modules/community.general.lvg.yaml') | from_yaml).once }}"
      args: {chdir: /root}
    - name: Create disk images
      command: truncate -s 32M /var/partitioned.img /var/data.img
