# shellcheck shell=bash
install -d -m 770 /etc/kolla/neutron-server
