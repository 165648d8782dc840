# qa: two testnet nodes behind a load balancer that is reachable from the company network.
#   engine plan  -i inventory/geth/qa.yaml
#   engine apply -i inventory/geth/qa.yaml
geth:
  hosts:
    qa:
      ansible_connection: local
      geth_context: test
      geth_network: sepolia
      # Keep this current: a node stops following its network at the next hard fork. See github.com/ethereum/go-ethereum/releases.
      geth_image: ethereum/client-go:v1.17.10
      geth_replicas: 2
      geth_storage: 500Gi
      geth_rpc_service: LoadBalancer
      geth_rpc_sources: [10.0.0.0/8]
      # The nodes sync only with a consensus client. Connect your own, or set these two variables.
      # geth_consensus_image: sigp/lighthouse:v8.0.0
      # geth_checkpoint_url: https://beacon.example.org
      # Preferably store this secret in a vault.
      geth_jwt: "{{ lookup('env', 'GETH_JWT') }}"
