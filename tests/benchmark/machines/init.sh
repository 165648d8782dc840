#!/bin/sh
# The only program that the benchmark's guest starts: it configures the network and a login, and runs sshd.
# The guest does the same work for every contender, and boots much faster than with systemd and cloud-init.
export PATH=/usr/sbin:/usr/bin:/usr/lib/klibc/bin
mount -o remount,rw /
modprobe -a virtio_net vfat nls_cp437 nls_ascii
ip link set lo up
ipconfig -c dhcp eth0
mkdir -p /run/seed /run/sshd
key=/etc/ssh/ssh_host_ed25519_key

# FIELD: prints a string from the seed, which `engine` writes as JSON with one field per line.
seed_field() {
  printf '%b\n' "$(sed -n "s/^ *\"$1\": \"\(.*\)\",\{0,1\}\$/\1/p" /run/seed/user-data)"
}

if mount -o ro LABEL=CIDATA /run/seed; then
  user=engine
  (umask 077 && seed_field ed25519_private >"$key")
  sed -n '/"ssh_authorized_keys"/{n;s/^ *"\(.*\)"$/\1/p}' /run/seed/user-data >/etc/ssh/authorized_keys
else
  # The image already has Vagrant's public key.
  user=vagrant
  [ -e "$key" ] || ssh-keygen -q -t ed25519 -N '' -f "$key"
fi
useradd -m -s /bin/bash -p '*' "$user"
echo "$user ALL=(ALL) NOPASSWD:ALL" >/etc/sudoers.d/login
echo "127.0.0.1 $(hostname)" >>/etc/hosts
exec /usr/sbin/sshd -D -e -h "$key" -o AuthorizedKeysFile=/etc/ssh/authorized_keys -o UsePAM=no
