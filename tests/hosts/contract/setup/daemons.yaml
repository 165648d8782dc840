# Running daemons and a ZFS pool.
- hosts: all
  gather_facts: false
  tasks:
    - name: Keep NetworkManager away from the host's interfaces
      shell: "{{ (lookup('file', '../../../differential/modules/community.general.nmcli.yaml') | from_yaml).once }}"
      args: {chdir: /root}
    - name: Start the daemons and create the pool
      shell: |
        set -e
        systemctl start etcd ovsdb-server libvirtd zfs-fuse
        truncate -s 128M /var/tank.img
        zpool create tank /var/tank.img
        mkdir /srv/images
