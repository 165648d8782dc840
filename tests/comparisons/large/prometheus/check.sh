# shellcheck shell=bash
# Prometheus scrapes both exporters.
timeout 120 sh -c 'until curl -s node-0:9090/api/v1/query -d "query=sum(up{job=\"node\"})" | jq -e ".data.result[0].value[1] == \"2\""; do sleep 2; done'
curl -fsS node-0:9093/-/healthy
