#!/bin/sh
# Applies the CIS benchmark's settings that affect how programs start. The mounts last until the next reboot.
set -eu
for path in /home /tmp /var/tmp /dev/shm; do
  mountpoint -q $path || mount --bind $path $path
  mount -o remount,bind,noexec,nosuid,nodev $path
done
echo 'Defaults requiretty, use_pty, log_input, log_output, !compress_io, iolog_dir=/var/log/sudo-io' |
  install -m 440 /dev/stdin /etc/sudoers.d/hardened
echo 'session optional pam_umask.so umask=077' >>/etc/pam.d/common-session
