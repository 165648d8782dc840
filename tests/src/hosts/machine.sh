# NAME ROOT BRIDGE: boots one machine, and again whenever it asks for a reboot.
name=$1 root=$2 bridge=$3
trap '' HUP
# Without a cgroup of its own in every hierarchy, the services of all machines would share theirs.
while read -r _ hierarchy kind _; do
  case $kind in cgroup | cgroup2) ;; *) continue ;; esac
  mkdir -p "$hierarchy/engine-tests/$name" || continue
  if [ "$kind" = cgroup ] && [ -e "$hierarchy/cpuset.cpus" ]; then
    cat "$hierarchy/cpuset.cpus" >"$hierarchy/engine-tests/cpuset.cpus"
    cat "$hierarchy/cpuset.mems" >"$hierarchy/engine-tests/cpuset.mems"
    cat "$hierarchy/cpuset.mems" >"$hierarchy/engine-tests/$name/cpuset.mems"
    # Enforce the caller's `taskset`, which a program such as Mitogen could otherwise override.
    taskset -pc $$ | sed 's/.* //' >"$hierarchy/engine-tests/$name/cpuset.cpus"
  fi
  echo $$ >"$hierarchy/engine-tests/$name/cgroup.procs"
done </proc/mounts
# Loop devices are one pool for all machines; mounts of images give theirs back.
devices=
for device in /dev/loop-control /dev/loop[0-7]; do
  [ -e "$device" ] && devices="$devices --bind=$device"
done
# Docker lays overlays over its images, which an overlay does not bear, keeps keys for its containers, and makes cgroups for them.
docker=
if [ -e "$root/usr/sbin/dockerd" ]; then
  docker=--tmpfs=/var/lib/docker
  for call in add_key keyctl request_key bpf; do
    docker="$docker --system-call-filter=$call"
  done
  units=$root/etc/systemd/system
  mkdir -p "$units/sysinit.target.wants"
  cat >"$units/writable-cgroups.service" <<'UNIT'
[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'for group in /sys/fs/cgroup/*/; do mount -o remount,bind,rw "$group"; done'
UNIT
  ln -sf ../writable-cgroups.service "$units/sysinit.target.wants/writable-cgroups.service"
fi
# Virtual machines on a host want networks of their own.
[ ! -e "$root/usr/bin/qemu-system-x86_64" ] || devices="$devices --bind=/dev/net/tun"
# Real hosts have Landlock, which systemd 252 does not yet allow in containers.
landlock='landlock_create_ruleset landlock_add_rule landlock_restrict_self'
while :; do
  # CAP_SYS_TIME stays away: a host must not set the clock of the whole machine.
  systemd-nspawn -q -D "$root" --boot --register=no --keep-unit --machine="$name" --network-bridge="$bridge" \
    --capability=all --drop-capability=CAP_SYS_TIME --system-call-filter="$landlock" --bind=/dev/fuse $devices $docker
  [ $? = 133 ] || exit
done
