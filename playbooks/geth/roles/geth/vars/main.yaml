geth_labels:
  app.kubernetes.io/name: geth
  app.kubernetes.io/instance: "{{ geth_namespace }}"
geth_selector: app.kubernetes.io/instance={{ geth_namespace }}
# `-e` passes a list as a string.
geth_apis: "{{ [geth_rpc_api or []] | flatten | join(',') | split(',') | map('trim') | select | list }}"
geth_source_ranges: "{{ [geth_rpc_sources or []] | flatten | join(',') | split(',') | map('trim') | select | list }}"
geth_arguments: "{{ geth_options.split() if geth_options is string else geth_options }}"
geth_consensus_arguments: "{{ geth_consensus_options.split() if geth_consensus_options is string else geth_consensus_options }}"
geth_known_apis: [admin, debug, dev, eth, miner, net, rpc, txpool, web3]
# The network of the data on the volumes. An environment without the annotation has it as geth's first argument.
geth_live_network: >-
  {{ geth_live_namespace.resources[0].metadata.annotations['geth-playbook/network']
     | default(geth_live_set.resources[0].spec.template.spec.containers[0].args[0] | default('--' ~ geth_network) | replace('--', '')) }}
geth_runs_consensus: "{{ geth_consensus_image | length > 0 and geth_network != 'dev' }}"
geth_pods: "{{ range(geth_replicas | int) | map('string') | map('regex_replace', '^', 'geth-') | list }}"
# geth advertises the port that it listens on, so that must be the node port. Environments in one cluster need different node ports.
geth_node_port: >-
  {{ geth_live_p2p.resources[0].spec.ports[0].nodePort | default(30000 + (geth_namespace | hash('sha256'))[:6] | int(base=16) % 2768) }}
geth_peer_port: "{{ geth_p2p_port or (geth_node_port if geth_p2p_service == 'NodePort' else 30303) }}"
# The claim template is immutable, so it keeps the snapshot of the first apply.
geth_template_snapshot: >-
  {{ geth_live_set.resources[0].spec.volumeClaimTemplates[0].spec.dataSource.name | default('')
     if geth_live_set.resources | default([]) else geth_snapshot }}
geth_new_claims: >-
  {{ geth_pods | map('regex_replace', '^', 'data-')
     | reject('in', geth_live_claims.resources | default([]) | map(attribute='metadata.name') | list) | list }}
# The claims that the playbook creates or has created. Existing claims stay declared as they are, so that `--prune` does not delete them.
geth_own_claims: >-
  {%- set claims = {} -%}
  {%- for claim in geth_live_claims.resources | default([]) if claim.metadata.deletionTimestamp is undefined
        and claim.metadata.labels['app.kubernetes.io/managed-by'] | default('') == 'geth-playbook' -%}
  {%- set _ = claims.update({claim.metadata.name: {
        'snapshot': claim.spec.dataSource.name | default(''), 'storage': claim.spec.resources.requests.storage,
        'storage_class': claim.spec.storageClassName | default('')}}) -%}
  {%- endfor -%}
  {%- for name in geth_new_claims if geth_snapshot or geth_template_snapshot -%}
  {%- set _ = claims.update({name: {'snapshot': geth_snapshot, 'storage': geth_storage, 'storage_class': geth_storage_class}}) -%}
  {%- endfor -%}
  {{ claims }}
geth_restored_pods: >-
  {{ geth_own_claims | dict2items | selectattr('value.snapshot') | map(attribute='key') | map('regex_replace', '^data-', '') | sort }}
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
geth_print_status:
  - geth
  - attach
  - --datadir=/data
  - >-
    --exec=[web3.version.node, eth.syncing ? 'catching up' : 'full node',
    'peers ' + net.peerCount, 'height ' + eth.blockNumber].join(', ')
  - /data/geth.ipc
