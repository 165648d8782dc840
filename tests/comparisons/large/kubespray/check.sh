# shellcheck shell=bash
ssh node-0 etcdctl.sh endpoint health
ssh node-1 ctr version
