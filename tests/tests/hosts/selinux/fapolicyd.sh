#!/bin/sh
# Lets root run anything, and other users only the programs in /usr.
set -eu
sed -i 's/^trust *=.*/trust = file/' /etc/fapolicyd/fapolicyd.conf
mkdir -p /etc/fapolicyd/rules.d
cat >/etc/fapolicyd/rules.d/00-test.rules <<'RULES'
allow perm=any uid=0 : all
allow perm=execute all : dir=/usr/
deny perm=execute all : all
allow perm=open all : all
RULES
cp /usr/bin/true /opt/untrusted
systemctl start fapolicyd
timeout 300 sh -c 'while runuser -u ubuntu /opt/untrusted; do sleep 1; done'
