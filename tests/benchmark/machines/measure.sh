#!/usr/bin/env bash
# Boots one machine each with plain QEMU, `engine` and Vagrant, and prints `CONTENDER SECONDS` for the time to the first login.
# The contenders run at the same time, so that other load affects them equally. Run this as root on a disposable host.
#   measure.sh ENGINE CLOUD.qcow2 ROUNDS
set -euo pipefail
engine=$(realpath "$1") cloud_image=$(realpath "$2") rounds=$3
here=$(cd "$(dirname "$0")" && pwd)
cd "$(mktemp -d -p /var/tmp)"
export ENGINE_ACCELERATOR=tcg XDG_STATE_HOME=$PWD/state XDG_CACHE_HOME=$PWD/cache
export VAGRANT_DEFAULT_PROVIDER=libvirt VAGRANT_HOME=$PWD/vagrant VAGRANT_CHECKPOINT_DISABLE=1
export LC_ALL=C.UTF-8
memory_mib=256

# COMMAND…: runs a command, and shows its output only if it fails.
quietly() {
  local log
  log=$(mktemp -p .)
  "$@" >"$log" 2>&1 || { tail -n 30 "$log" >&2 && return 1; }
}

# CONTENDER COMMAND…
timed() {
  local began=$EPOCHREALTIME
  quietly "${@:2}"
  awk -v name="$1" -v began="$began" -v ended="$EPOCHREALTIME" 'BEGIN {print name, ended - began}'
}

prepare_engine() {
  local name digest
  digest=$(sha256sum <box.img | cut -d' ' -f1)
  for name in managed plain; do
    cat >"$name.yaml" <<YAML
plugin: machines
machines: [{name: $name, memory: ${memory_mib}M, image: {path: box.img, checksum: "sha256:$digest"}}]
YAML
  done
  # This fills the image cache, and yields the files and the command line for plain QEMU. The machine does not have to finish booting.
  "$engine" machines up -i plain.yaml >plain.log 2>&1 &
  until grep -qs booting plain.log; do
    kill -0 $! || { cat plain.log >&2 && exit 1; }
    sleep 0.2
  done
  plain=$(echo "$XDG_STATE_HOME"/engine/machines/*/plain)
  local process
  for process in /proc/[0-9]*; do
    [ ! "$process/cwd" -ef "$plain" ] || break
  done
  [ "$process/cwd" -ef "$plain" ]
  mapfile -d '' qemu_command <"$process/cmdline"
  kill "${process#/proc/}"
  wait $! || true
}

prepare_vagrant() {
  # A container has no cgroups or security labels to give to its machines.
  printf 'cgroup_controllers = []\nsecurity_driver = "none"\nremember_owner = 0\nuser = "root"\ngroup = "root"\n' >>/etc/libvirt/qemu.conf
  systemctl restart libvirtd
  local box=$VAGRANT_HOME/boxes/benchmark/0/libvirt
  mkdir -p "$box"
  ln box.img "$box"
  echo '{"provider": "libvirt", "format": "qcow2", "virtual_size": 20}' >"$box/metadata.json"
  # Vagrant does as little as it can: it sets no host name, private network, synced folder or new key.
  cat >Vagrantfile <<RUBY
Vagrant.configure("2") do |config|
  config.vm.box = "benchmark"
  config.vm.box_check_update = false
  config.vm.boot_timeout = 1200
  config.vm.synced_folder ".", "/vagrant", disabled: true
  config.ssh.insert_key = false
  config.vm.provider "libvirt" do |machine|
    machine.driver = "qemu"
    machine.cpu_mode = "custom"
    machine.cpu_model = ENV.fetch("CPU_MODEL", "qemu64")
    machine.memory = $memory_mib
    # GRUB needs a display adapter, which Vagrant leaves out if there are no graphics.
    machine.video_type = "vga"
  end
end
RUBY
  # This copies the box into libvirt's storage pool, and then fails instead of booting.
  CPU_MODEL=none vagrant up >vagrant.log 2>&1 || true
  compgen -G '/var/lib/libvirt/images/benchmark_*' >/dev/null || { tail vagrant.log >&2 && exit 1; }
  [ -z "$(virsh list --all --name)" ] || quietly vagrant destroy --force
}

# Watches the console instead of retrying logins, so that it loses no time in noticing the SSH server.
boot_plain_qemu() (
  cd "$plain"
  setsid "${qemu_command[@]}" &
  echo $! >qemu.pid
  until grep -qs 'Server listening' console.log; do
    kill -0 $! || exit
    sleep 0.1
  done
  ssh -F ssh_config -o BatchMode=yes plain true
)

"$here/image.sh" "$cloud_image" "$(dpkg -L vagrant | grep '/keys/vagrant.pub$')" box.img
prepare_engine
prepare_vagrant
for _ in $(seq "$rounds"); do
  (cd "$plain" && rm disk0.qcow2 console.log && qemu-img create -q -f qcow2 -b base.img -F qcow2 disk0.qcow2 20G)
  contenders=()
  timed qemu boot_plain_qemu &
  contenders+=($!)
  timed engine "$engine" machines up -i managed.yaml &
  contenders+=($!)
  timed vagrant vagrant up &
  contenders+=($!)
  for contender in "${contenders[@]}"; do wait "$contender"; done
  kill "$(cat "$plain/qemu.pid")"
  quietly "$engine" machines destroy --yes -i managed.yaml
  quietly vagrant destroy --force
done
