geth_labels:
  app.kubernetes.io/name: geth
  app.kubernetes.io/instance: "{{ geth_namespace }}"
geth_selector: app.kubernetes.io/instance={{ geth_namespace }}
geth_runs_consensus: "{{ geth_consensus_image | length > 0 and geth_network != 'dev' }}"
geth_kubectl_in_namespace: >-
  {{ ([geth_kubectl] if geth_kubectl is string else geth_kubectl) + ['--namespace=' ~ geth_namespace]
     + (['--kubeconfig=' ~ geth_kubeconfig | expanduser] if geth_kubeconfig else []) + (['--context=' ~ geth_context] if geth_context else []) }}
# The IPC socket works whatever `geth_rpc_api` is. Without --datadir, the console would write to the read-only root file system.
geth_print_block_age:
  - geth
  - attach
  - --datadir=/data
  - --exec=Math.floor(Date.now() / 1000) - eth.getBlock('latest').timestamp
  - /data/geth.ipc
