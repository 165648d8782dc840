#!/bin/sh
# Prints the contexts of the paths that files.yaml changes.
find /srv /etc/crontab /etc/resolv.conf /etc/exports /etc/cron.d/report /usr/sbin/nginx -printf '%p %Z\n' 2>/dev/null | LC_ALL=C sort
