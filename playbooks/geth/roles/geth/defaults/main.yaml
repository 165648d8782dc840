# present or absent
geth_state: present

# The cluster: a context of this kubeconfig; the file's current one and ~/.kube/config unless told otherwise.
geth_kubeconfig: ""
geth_context: ""

# The environment has a namespace of its own.
geth_namespace: geth-{{ inventory_hostname }}

# mainnet, sepolia, hoodi, or dev: a chain of its own that makes a block for every transaction.
geth_network: sepolia
geth_image: ethereum/client-go:v1.16.5
# More arguments of geth's, e.g. [--cache=4096].
geth_options: []

# How many nodes, how much disk each of them gets and of which class, and what it may use.
geth_replicas: 1
geth_storage: 500Gi
geth_storage_class: ""
geth_cpu: "2"
geth_memory: 8Gi

# A VolumeSnapshot in the namespace, from which new volumes are filled.
geth_snapshot: ""

# A public network syncs only with a consensus client. To run Lighthouse in each pod, set its image and a checkpoint sync URL that you trust.
geth_consensus_image: ""
geth_checkpoint_url: ""
geth_consensus_options: []
geth_consensus_cpu: "2"
geth_consensus_memory: 8Gi

# Who reaches JSON-RPC: ClusterIP, NodePort, LoadBalancer, or nobody if empty; and from where, for a LoadBalancer.
geth_rpc_service: ClusterIP
geth_rpc_sources: []
geth_rpc_api: [eth, net, web3]

# How peers on the internet reach the nodes: NodePort, or LoadBalancer since Kubernetes 1.26; if empty, nodes only call others.
geth_p2p_service: ""

# What nodes and their consensus client have in common, 64 hexadecimal digits; keep it in a vault. Only dev does without.
geth_jwt: ""

# How many seconds nodes may take to be ready.
geth_timeout: 600
