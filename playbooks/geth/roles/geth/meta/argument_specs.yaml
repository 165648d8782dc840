# defaults/main.yaml describes the variables.
argument_specs:
  main:
    short_description: Run geth on Kubernetes
    options:
      geth_state: {choices: [present, absent]}
      geth_network: {choices: [mainnet, sepolia, hoodi, dev]}
      geth_replicas: {type: int}
      geth_rpc_service: {choices: [ClusterIP, NodePort, LoadBalancer, ""]}
      geth_p2p_service: {choices: [NodePort, LoadBalancer, ""]}
      geth_timeout: {type: int}
