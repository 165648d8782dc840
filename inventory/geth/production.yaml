# production: three mainnet nodes, open to clients in the networks listed below and to peers on the internet.
#   engine plan  -i inventory/geth/production.yaml
#   engine apply -i inventory/geth/production.yaml
geth:
  hosts:
    production:
      ansible_connection: local
      geth_context: production
      geth_network: mainnet
      # Keep this current: a node stops following its network at the next hard fork. See github.com/ethereum/go-ethereum/releases.
      geth_image: ethereum/client-go:v1.17.10
      geth_replicas: 3
      geth_storage: 2Ti
      geth_storage_class: ssd
      geth_cpu: "4"
      geth_memory: 16Gi
      geth_options: [--cache=8192]
      geth_rpc_service: LoadBalancer
      geth_rpc_sources: [10.0.0.0/8, 203.0.113.0/24]
      geth_p2p_service: NodePort
      # The nodes sync only with a consensus client. Connect your own, or set these two variables.
      # geth_consensus_image: sigp/lighthouse:v8.0.0
      # geth_checkpoint_url: https://beacon.example.org
      # Preferably store this secret in a vault.
      geth_jwt: "{{ lookup('env', 'GETH_JWT') }}"
