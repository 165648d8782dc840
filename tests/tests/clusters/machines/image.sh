#!/bin/sh
# Builds a cloud image for x86-64 from Debian's kernel and cloud-init packages. Needs root, but no loop device.
#   image.sh OUTPUT.qcow2
set -eu
output=$1
work=$(mktemp -d "$output.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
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
packages=linux-image-cloud-amd64,lz4,grub-pc-bin,systemd-sysv,udev,dbus,e2fsprogs,iproute2,openssh-server,sudo
packages=$packages,cloud-init,cloud-guest-utils,netplan.io
mmdebstrap --variant=minbase --components=main --dpkgopt=force-unsafe-io --include="$packages" \
  --hook-dir=/usr/share/mmdebstrap/hooks/merged-usr --setup-hook="$work/setup" \
  bookworm "$tree" http://deb.debian.org/debian

rm -f "$tree"/etc/ssh/ssh_host_* "$tree/etc/hostname" "$tree/etc/resolv.conf"
: >"$tree/etc/machine-id"
echo '/dev/vda1 / ext4 defaults 0 0' >"$tree/etc/fstab"
echo '127.0.0.1 localhost' >"$tree/etc/hosts"
# The guest must never look for a metadata service.
echo 'datasource_list: [NoCloud, None]' >"$tree/etc/cloud/cloud.cfg.d/90-datasource.cfg"
chroot "$tree" systemctl enable systemd-networkd
chroot "$tree" systemctl mask apt-daily.timer apt-daily-upgrade.timer e2scrub_reap.service

cat >"$tree/boot/embedded.cfg" <<GRUB
linux (hd0,msdos1)/boot/$(basename "$tree"/boot/vmlinuz-*) root=/dev/vda1 rw console=ttyS0 mitigations=off quiet systemd.show_status=1
initrd (hd0,msdos1)/boot/$(basename "$tree"/boot/initrd.img-*)
boot
GRUB
chroot "$tree" grub-mkimage -O i386-pc -p '(hd0,msdos1)/boot' -c /boot/embedded.cfg -o /boot/core.img biosdisk part_msdos ext2 linux boot

# One partition from 1 MiB to the end. GRUB's boot sector loads the core image from the sectors before the partition.
truncate -s 2G "$tree/disk"
echo 'start=2048, type=83, bootable' | chroot "$tree" sfdisk --quiet /disk
mv "$tree/disk" "$work/disk"
dd if="$tree/usr/lib/grub/i386-pc/boot.img" of="$work/disk" bs=440 count=1 conv=notrunc status=none
dd if="$tree/boot/core.img" of="$work/disk" bs=512 seek=1 conv=notrunc status=none
mkfs.ext4 -q -F -E offset=1048576 -d "$tree" "$work/disk" 2047M
qemu-img convert -f raw -O qcow2 "$work/disk" "$work/image"
chmod 644 "$work/image"
mv "$work/image" "$output"
