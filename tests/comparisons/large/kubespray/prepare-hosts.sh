# shellcheck shell=bash
# The skipped tag `bootstrap_os` would provide these.
mkdir -p /etc/kubernetes/{ssl,manifests} /usr/local/bin/kubernetes-scripts /etc/cni/net.d /opt/cni/bin
apt-get -q -y --no-install-recommends install conntrack socat
echo "nameserver 127.0.0.53" >/etc/resolv.conf
