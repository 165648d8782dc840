# shellcheck shell=bash
mkdir -p ~/.ansible/collections/ansible_collections/prometheus
cp -a upstream ~/.ansible/collections/ansible_collections/prometheus/prometheus

# Serve Debian's builds in the form of the upstream releases.
mkdir /srv/downloads && cd /srv/downloads || exit
apt-get -q update
apt-get -q download prometheus promtool prometheus-{alertmanager,blackbox-exporter,node-exporter}
for package in *.deb; do dpkg -x "$package" debian; done
mkdir -p node_exporter blackbox_exporter alertmanager prometheus/{consoles,console_libraries}
mv debian/usr/bin/prometheus-node-exporter node_exporter/node_exporter
mv debian/usr/bin/prometheus-blackbox-exporter blackbox_exporter/blackbox_exporter
mv debian/usr/bin/prometheus-alertmanager alertmanager/alertmanager
mv debian/usr/bin/amtool alertmanager
mv debian/usr/bin/{prometheus,promtool} prometheus
touch prometheus/consoles/index.html prometheus/console_libraries/menu.lib
for name in node_exporter blackbox_exporter alertmanager prometheus; do tar -c -I 'gzip -1' -f "$name.tar.gz" "$name"; done
sha256sum -- *.tar.gz >sums
systemd-run --working-directory="$PWD" python3 -m http.server --bind 127.0.0.1 8000
# Debian's builds read their templates and web pages from this directory.
rsync -a debian/usr/share/prometheus node-0:/usr/share/
