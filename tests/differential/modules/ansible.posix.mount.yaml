before: |
  umount /srv/m/t /srv/m/b; sed -i '/srv.m/d' /etc/fstab; echo 'tmpfs /srv/m/old tmpfs size=1m 0 0' >>/etc/fstab; mkdir s
look: |
  cat /etc/fstab; grep /srv/m /proc/mounts; ls; true
cases:
  - {path: /srv/m/t, src: tmpfs, fstype: tmpfs, opts: "size=2m,mode=0700", state: mounted}
  - {path: /srv/m/t, src: tmpfs, fstype: tmpfs, state: present}
  - {path: /srv/m/old, src: tmpfs, fstype: tmpfs, opts: size=2m, state: present}
  - {path: /srv/m/old, state: absent}
  - {path: /srv/m/none, state: absent}
  - {path: /srv/m/old, state: unmounted}
  - {path: /srv/m/old, src: tmpfs, fstype: tmpfs, state: absent_from_fstab}
  - {path: /srv/m/b, src: /srv/m/s, fstype: none, opts: bind, state: mounted}
  - {path: /srv/m/t, src: tmpfs, fstype: tmpfs, state: ephemeral}
  - {path: /srv/m/t, state: remounted, _before: "mkdir t; mount -t tmpfs tmpfs /srv/m/t"}
  - {path: /srv/m/t, src: tmpfs, fstype: tmpfs, boot: false, dump: "1", passno: "2", state: present}
  - {path: /srv/m/t, src: tmpfs, fstype: tmpfs, fstab: /srv/m/fstab, state: present}
  - {path: "/srv/m/with space", src: tmpfs, fstype: tmpfs, state: present}
  - {path: /srv/m/t, state: mounted}
  - {path: /srv/m/t, src: nodev, fstype: nonsense, state: mounted}
  - {path: /srv/m/t, src: tmpfs, fstype: tmpfs, backup: true, state: present, _look: ls /etc | grep -c fstab}
  - {path: /srv/m/t, src: tmpfs, fstype: tmpfs, opts: "size=2m", opts_no_log: true, state: present}
  - {path: /srv/m/old, src: tmpfs, fstype: tmpfs, opts: size=2m, state: present, fstab: /srv/m/fstab, _look: cat fstab, _before: "grep old /etc/fstab >fstab; echo '/dev/other /srv/m/old ext4 noauto 0 0' >>fstab"}
