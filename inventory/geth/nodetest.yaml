# nodetest: a private chain on one small node, reachable only from inside the cluster.
#   engine plan  -i inventory/geth/nodetest.yaml
#   engine apply -i inventory/geth/nodetest.yaml
geth:
  hosts:
    nodetest:
      # The controller connects to the cluster with this kubeconfig context.
      ansible_connection: local
      geth_context: test
      geth_network: dev
      # Keep this current, and test a new release here first. See github.com/ethereum/go-ethereum/releases.
      geth_image: ethereum/client-go:v1.17.10
      geth_storage: 1Gi
      geth_cpu: 250m
      geth_memory: 512Mi
