- hosts: exporters
  roles: [prometheus.prometheus.node_exporter]

- hosts: monitoring
  roles:
    - prometheus.prometheus.blackbox_exporter
    - prometheus.prometheus.alertmanager
    - prometheus.prometheus.prometheus
