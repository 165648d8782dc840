# present or absent
geth_state: present

# The cluster's kubeconfig and context. The defaults are ~/.kube/config and the file's current context.
geth_kubeconfig: ""
geth_context: ""

# Each environment has its own namespace.
geth_namespace: geth-{{ inventory_hostname }}

# mainnet, sepolia, hoodi, or dev (a private chain that creates a block for every transaction).
geth_network: sepolia
# Set this in the inventory, and keep it current: a node stops following its network at the next hard fork.
geth_image: ethereum/client-go:v1.17.10
# Extra arguments for geth, e.g. [--cache=4096].
geth_options: []

# The number of nodes, and each node's volume size, storage class and resources.
geth_replicas: 1
geth_storage: 500Gi
geth_storage_class: ""
geth_cpu: "2"
geth_memory: 8Gi

# A VolumeSnapshot in the namespace, used to populate new volumes.
geth_snapshot: ""

# A public network syncs only with a consensus client. To run Lighthouse in each pod, set its image and a checkpoint sync URL that you trust.
geth_consensus_image: ""
geth_checkpoint_url: ""
geth_consensus_options: []
geth_consensus_cpu: "2"
geth_consensus_memory: 8Gi

# The JSON-RPC Service type: ClusterIP, NodePort, LoadBalancer, or empty for none; and the allowed source ranges for a LoadBalancer.
geth_rpc_service: ClusterIP
geth_rpc_sources: []
geth_rpc_api: [eth, net, web3]

# The Service type for internet peers: NodePort, or LoadBalancer (Kubernetes 1.26 or later). If empty, connections are outbound only.
geth_p2p_service: ""
# The port that this Service exposes and that the nodes advertise. If empty, the playbook chooses it.
geth_p2p_port: ""

# The JWT secret shared by the nodes and their consensus client (64 hex digits); keep it in a vault. Required except for dev.
geth_jwt: ""

# Seconds to wait for the nodes to become ready.
geth_timeout: 600

# check.yaml fails if a node's newest block is older than this many seconds. It queries the nodes with this command on the controller.
geth_max_block_age: 120
geth_kubectl: [kubectl]
