# shellcheck shell=bash
share=/usr/local/share/kolla-ansible
install -D -t /etc/kolla globals.yml $share/etc_examples/kolla/passwords.yml
kolla-genpwd
# Add the project's groups of services.
sed -n '/^\[baremetal:children\]/,$p' $share/ansible/inventory/multinode >>inventory.ini
