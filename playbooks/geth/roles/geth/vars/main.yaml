geth_labels:
  app.kubernetes.io/name: geth
  app.kubernetes.io/instance: "{{ geth_namespace }}"
geth_selector: app.kubernetes.io/instance={{ geth_namespace }}
geth_runs_consensus: "{{ geth_consensus_image | length > 0 and geth_network != 'dev' }}"
