downloads: http://127.0.0.1:8000
node_exporter_version: 1.9.0
node_exporter_binary_url: "{{ downloads }}/node_exporter.tar.gz"
node_exporter_checksums_url: "{{ downloads }}/sums"
blackbox_exporter_version: 0.26.0
blackbox_exporter_binary_url: "{{ downloads }}/blackbox_exporter.tar.gz"
blackbox_exporter_checksums_url: "{{ downloads }}/sums"
alertmanager_version: 0.28.1
alertmanager_binary_url: "{{ downloads }}/alertmanager.tar.gz"
alertmanager_checksums_url: "{{ downloads }}/sums"
alertmanager_receivers: [{name: nobody}]
alertmanager_route: {receiver: nobody}
prometheus_version: 2.53.3
prometheus_binary_url: "{{ downloads }}/prometheus.tar.gz"
prometheus_checksums_url: "{{ downloads }}/sums"
prometheus_targets:
  node:
    - targets: "{{ groups.exporters | map('regex_replace', '$', ':9100') }}"
