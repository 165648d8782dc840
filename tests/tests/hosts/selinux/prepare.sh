#!/bin/sh
# Gives the guest labels that differ from the policy's.
set -eu
mkdir -p /srv/site /srv/data/sub /srv/old /opt/release
for file in site/index.html data/sub/file old/file stray; do echo old >"/srv/$file"; done
chcon -t httpd_sys_content_t /srv/site/index.html /srv/stray
chcon -R -t public_content_t /srv/old
echo page >/opt/release/page
tar -C /opt -cf /opt/release.tar release
cp /usr/sbin/nginx /opt/nginx
echo >>/opt/nginx
sed -i 's|/var/www/html|/srv/site|' /etc/nginx/sites-available/default
# Under emulation, these take most of a login's time.
sed -i '/pam_systemd\|pam_motd/d' /etc/pam.d/common-session /etc/pam.d/sshd
