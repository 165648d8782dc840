#!/bin/sh
# Shows that confined services accept the files that the playbooks wrote.
set -eu
systemctl restart nginx
ps -o label= -C nginx | sort -u
curl -fsS localhost/index.html localhost/new.html
timeout 300 sh -c 'until [ -e /tmp/cron-ran ]; do sleep 2; done'
getsebool httpd_can_network_connect
stat -c '%n %C' /etc/shadow /etc/ssh/ssh_host_spare_key /home/dora/.ssh /home/dora/.ssh/authorized_keys
