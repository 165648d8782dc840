# staging: one mainnet node, configured as in production, reachable only from inside the cluster.
#   engine plan  -i inventory/geth/staging.yaml
#   engine apply -i inventory/geth/staging.yaml
geth:
  hosts:
    staging:
      ansible_connection: local
      geth_context: production
      geth_network: mainnet
      # Keep this current: a node stops following its network at the next hard fork. See github.com/ethereum/go-ethereum/releases.
      geth_image: ethereum/client-go:v1.17.10
      geth_storage: 2Ti
      geth_storage_class: ssd
      geth_cpu: "4"
      geth_memory: 16Gi
      geth_options: [--cache=8192]
      # The nodes sync only with a consensus client. Connect your own, or set these two variables.
      # geth_consensus_image: sigp/lighthouse:v8.0.0
      # geth_checkpoint_url: https://beacon.example.org
      # Preferably store this secret in a vault.
      geth_jwt: "{{ lookup('env', 'GETH_JWT') }}"
