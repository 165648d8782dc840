# develop: a small testnet node, with JSON-RPC on a NodePort of every machine in the cluster.
#   engine plan  -i inventory/geth/develop.yaml
#   engine apply -i inventory/geth/develop.yaml
geth:
  hosts:
    develop:
      ansible_connection: local
      geth_context: test
      geth_network: hoodi
      # Keep this current: a node stops following its network at the next hard fork. See github.com/ethereum/go-ethereum/releases.
      geth_image: ethereum/client-go:v1.17.10
      geth_storage: 100Gi
      geth_cpu: "1"
      geth_memory: 4Gi
      geth_rpc_service: NodePort
      geth_rpc_api: [eth, net, web3, txpool]
      # The nodes sync only with a consensus client. Connect your own, or set these two variables.
      # geth_consensus_image: sigp/lighthouse:v8.0.0
      # geth_checkpoint_url: https://beacon.example.org
      # Preferably store this secret in a vault.
      geth_jwt: "{{ lookup('env', 'GETH_JWT') }}"
