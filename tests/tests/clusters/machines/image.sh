#!/bin/sh
# Builds a cloud image for x86-64 from Debian 13's kernel, GRUB and cloud-init packages. Needs root and a loop device.
#   image.sh OUTPUT.qcow2
set -eu
output=$1
work=$(mktemp -d "$output.XXXXXX")
loop=
trap '[ -z "$loop" ] || losetup --detach "$loop"; rm -rf --one-file-system "$work"' EXIT
tree=$work/tree

# A small initramfs is much faster to build, and to unpack under emulation.
cat >"$work/setup" <<'HOOK'
#!/bin/sh
mkdir -p "$1/etc/initramfs-tools/conf.d"
printf 'MODULES=list\nCOMPRESS=lz4\n' >"$1/etc/initramfs-tools/conf.d/small"
printf 'virtio_pci\nvirtio_blk\next4\n' >"$1/etc/initramfs-tools/modules"
HOOK
chmod +x "$work/setup"

# As in Debian's own cloud images, cloud-init configures the network through netplan and systemd-networkd.
packages=linux-image-cloud-amd64,initramfs-tools,lz4,grub-cloud-amd64,systemd-sysv,udev,dbus,e2fsprogs,fdisk,iproute2
packages=$packages,nftables,openssh-server,sudo,cloud-init,cloud-guest-utils,netplan.io
mmdebstrap --variant=minbase --components=main --dpkgopt=force-unsafe-io --include="$packages" \
  --setup-hook="$work/setup" trixie "$tree" http://deb.debian.org/debian

rm -f "$tree"/etc/ssh/ssh_host_* "$tree/etc/hostname" "$tree/etc/resolv.conf"
: >"$tree/etc/machine-id"
uuid=$(cat /proc/sys/kernel/random/uuid)
echo "UUID=$uuid / ext4 defaults 0 0" >"$tree/etc/fstab"
echo '127.0.0.1 localhost' >"$tree/etc/hosts"
# The guest must never look for a metadata service.
echo 'datasource_list: [NoCloud, None]' >"$tree/etc/cloud/cloud.cfg.d/90-datasource.cfg"
chroot "$tree" systemctl enable systemd-networkd
chroot "$tree" systemctl mask apt-daily.timer apt-daily-upgrade.timer e2scrub_reap.service
# These options only make emulation faster. GRUB keeps the package's settings, whose graphical terminal needs a display adapter.
mkdir -p "$tree/etc/default/grub.d"
echo 'GRUB_CMDLINE_LINUX_DEFAULT="mitigations=off quiet systemd.show_status=1"' >"$tree/etc/default/grub.d/emulation.cfg"

# One partition from 1 MiB to the end. GRUB stores its core image in the sectors before the partition.
truncate -s 2G "$tree/disk"
echo 'start=2048, type=83, bootable' | chroot "$tree" sfdisk --quiet /disk
mv "$tree/disk" "$work/disk"
mkfs.ext4 -q -F -U "$uuid" -E offset=1048576 -d "$tree" "$work/disk" 2047M

# GRUB's tools inspect the devices under the mounted file system. They get their own /dev, because udev may not be running.
loop=$(losetup --find --show --partscan "$work/disk")
partx --update "$loop"
cat >"$work/install-grub" <<'SCRIPT'
set -eu
root=$1 disk=$2 uuid=$3
mount -t tmpfs none /dev
mknod -m 666 /dev/null c 1 3
for name in "$disk" "${disk}p1"; do
  IFS=: read -r major minor <"/sys/class/block/$name/dev"
  mknod "/dev/$name" b "$major" "$minor"
done
mkdir -p /dev/disk/by-uuid "$root"
ln -s "../../${disk}p1" "/dev/disk/by-uuid/$uuid"
mount "/dev/${disk}p1" "$root"
for directory in dev proc sys; do mount --bind "/$directory" "$root/$directory"; done
chroot "$root" grub-install --target=i386-pc "/dev/$disk"
chroot "$root" update-grub
grep -q '^terminal_output gfxterm serial' "$root/boot/grub/grub.cfg"
umount --recursive "$root"
SCRIPT
unshare --mount sh "$work/install-grub" "$work/root" "${loop#/dev/}" "$uuid"

qemu-img convert -f raw -O qcow2 "$work/disk" "$work/image"
chmod 644 "$work/image"
mv "$work/image" "$output"
