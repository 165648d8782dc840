#!/bin/sh
# Makes the benchmark's guest from the tests' cloud image, by replacing its init program.
#   image.sh CLOUD.qcow2 AUTHORIZED_KEYS OUTPUT.qcow2
set -eu
raw=$3.raw
trap 'rm -f "$raw"' EXIT
qemu-img convert -O raw "$1" "$raw"
debugfs -w -f - "$raw?offset=1048576" >/dev/null <<COMMANDS
cd /usr/sbin
rm init
write $(dirname "$0")/init.sh init
set_inode_field init mode 0100755
cd /etc/ssh
write $2 authorized_keys
set_inode_field authorized_keys mode 0100644
COMMANDS
qemu-img convert -f raw -O qcow2 "$raw" "$3"
