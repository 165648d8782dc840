#!/bin/sh
# LOWER_DIRS OUTPUT: writes a kernel and a labelled disk into OUTPUT. Needs a mount namespace of its own.
# Labels are stored as plain attributes: no policy is loaded into this machine's kernel.
set -eu
lower=$1 output=$2
root=$output/root
mkdir -p "$output/layers"
mount -t overlay overlay -o "ro,lowerdir=$lower" "$output/layers"
cp -a "$output/layers" "$root"
umount "$output/layers"
printf '[Match]\nName=e*\n[Network]\nAddress=10.0.2.15/24\n' >"$root/etc/systemd/network/10.network"
tr -d - </proc/sys/kernel/random/uuid >"$root/etc/machine-id"
echo guest >"$root/etc/hostname"
echo '127.0.0.1 localhost guest' >"$root/etc/hosts"
echo '/dev/root / ext4 defaults 0 0' >"$root/etc/fstab"
sed -i 's/^SELINUX=.*/SELINUX=enforcing/' "$root/etc/selinux/config"
rm -f "$root/.autorelabel"
chroot "$root" systemctl -q disable fapolicyd systemd-networkd-wait-online
# setfiles fails on every file without /proc.
mount -t proc -o ro proc "$root/proc"
chroot "$root" setfiles -m -F -e /proc /etc/selinux/default/contexts/files/file_contexts /
umount "$root/proc"
mke2fs -q -t ext4 -d "$root" "$output/disk" 3G
cp "$root"/boot/vmlinuz-* "$output/kernel"
rm -rf "$root" "$output/layers"
