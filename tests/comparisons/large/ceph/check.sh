# shellcheck shell=bash
ssh node-0 ceph status --format json | jq -e '.quorum == [0] and .mgrmap.available'
