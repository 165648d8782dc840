#!/usr/bin/env bash
# Makes an apply fail halfway on node-0, in a way that a plan cannot see, or repairs that.
# Usage: sabotage.sh break|repair UNIT|DIRECTORY
set -euo pipefail
ssh node-0 bash -es "$@" <<'SCRIPT'
case $1:$2 in
  break:/*) mount --bind -o ro "$2" "$2" ;;
  repair:/*) umount "$2" ;;
  break:*) printf '[Service]\nExecStartPre=/bin/false\nRestart=no\n' | install -D -m 644 /dev/stdin "/run/systemd/system/$2.d/zz-fail.conf" ;;
  repair:*) rm "/run/systemd/system/$2.d/zz-fail.conf" && systemctl reset-failed ;;
esac
systemctl daemon-reload
SCRIPT
