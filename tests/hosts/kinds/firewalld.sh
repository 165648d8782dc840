#!/bin/sh
# Starts firewalld with a history: eth7 and 10.7.0.0/16 are in the zone internal, 7000/tcp is open only now, and 7001/tcp only after a reload.
set -eu
systemctl enable -q --now firewalld
for scope in '' --permanent; do
  firewall-cmd -q $scope --zone=internal --add-interface=eth7
  firewall-cmd -q $scope --zone=internal --add-source=10.7.0.0/16
done
firewall-cmd -q --add-port=7000/tcp
firewall-cmd -q --permanent --add-port=7001/tcp
