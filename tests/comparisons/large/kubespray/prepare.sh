# shellcheck shell=bash
# Serve Debian's builds, and dummies for the programs of Kubernetes, in the form of the upstream releases.
variables=$PWD/downloads.yaml
mkdir /srv/downloads && cd /srv/downloads || exit
apt-get -q update
apt-get -q download containerd runc etcd-server etcd-client
for package in *.deb; do dpkg -x "$package" debian; done
printf '#!/bin/sh\n' | install /dev/stdin dummy
mkdir bin etcd-v3.5.21-linux-amd64
for program in kubeadm kubectl kubelet crictl nerdctl loopback etcd-v3.5.21-linux-amd64/etcdutl; do cp dummy "$program"; done
mv debian/usr/bin/etcd* etcd-v3.5.21-linux-amd64
mv debian/usr/bin/{containerd*,ctr} bin
cp -L debian/usr/sbin/runc .
pack() { tar -c -I 'gzip -1' -f "$1.tar.gz" "$2"; }
pack etcd etcd-v3.5.21-linux-amd64
pack containerd bin
pack cni loopback
pack crictl crictl
pack nerdctl nerdctl
offer() { # NAME FILE CHECKSUM_KIND
  echo "$1_download_url: http://node-2:8000/$2"
  echo "$1_$3_checksum: sha256:$(sha256sum <"$2" | cut -d' ' -f1)"
}
{
  for name in kubeadm kubectl kubelet runc; do offer $name $name binary; done
  for name in etcd cni crictl; do offer $name $name.tar.gz binary; done
  for name in containerd nerdctl; do offer $name $name.tar.gz archive; done
} >"$variables"
systemd-run --working-directory="$PWD" python3 -m http.server 8000
