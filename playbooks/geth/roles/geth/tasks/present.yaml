- name: Warn that the inventory does not choose geth's version
  debug:
    msg: "warning: {{ geth_image }} is only the default, and may not know the next hard fork. Set geth_image in the inventory"
  when: "'geth_image' not in hostvars[inventory_hostname]"

# geth serves every API, including `admin`, if the list is empty, and ignores a name that it does not have.
- name: Check the JSON-RPC APIs
  assert:
    that: geth_apis | length > 0 and geth_apis is subset(geth_known_apis)
    fail_msg: set geth_rpc_api to one or more of {{ geth_known_apis | join(', ') }}. To publish none, leave geth_rpc_service empty
    quiet: true

- name: Check that there is a secret for the consensus client
  assert:
    that: geth_network == 'dev' or geth_jwt is match('(0x)?[0-9a-fA-F]{64}$')
    fail_msg: "set geth_jwt to 64 hexadecimal digits, e.g. from `openssl rand -hex 32`, and use the same secret for the consensus client"
    quiet: true

- name: Check that the consensus client has a checkpoint to start from
  assert:
    that: geth_checkpoint_url | length > 0
    fail_msg: set geth_checkpoint_url to a beacon node of {{ geth_network }} that you trust
    quiet: true
  when: geth_runs_consensus

- name: Inspect the environment
  import_tasks: observe.yaml

# If the namespace is still terminating, this first waits for its removal.
- name: Create the namespace
  k8s:
    wait_timeout: "{{ geth_timeout }}"
    wait_sleep: 2
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    definition:
      apiVersion: v1
      kind: Namespace
      metadata:
        name: "{{ geth_namespace }}"
        labels: "{{ geth_labels }}"
        annotations: {geth-playbook/network: "{{ geth_network }}"}

- name: Keep the secret that the consensus client has too
  k8s:
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    namespace: "{{ geth_namespace }}"
    definition:
      apiVersion: v1
      kind: Secret
      metadata:
        name: geth-jwt
        labels: "{{ geth_labels }}"
      data:
        jwt.hex: "{{ geth_jwt | b64encode }}"
  when: geth_network != 'dev'

# A StatefulSet's claim template cannot change, but a new pod uses an existing claim with the right name.
- name: Claim the volumes that do not come from the claim template
  k8s:
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    namespace: "{{ geth_namespace }}"
    definition: "{{ lookup('template', 'claims.yaml.j2') }}"
  when: geth_own_claims | length > 0

- name: Run the nodes, and remove obsolete services
  k8s:
    kubeconfig: "{{ geth_kubeconfig or omit }}"
    context: "{{ geth_context or omit }}"
    namespace: "{{ geth_namespace }}"
    definition: "{{ lookup('template', 'geth.yaml.j2') }}"
    prune: true
    label_selectors: ["{{ geth_selector }}"]
    wait: true
    wait_timeout: "{{ geth_timeout }}"
    wait_sleep: 2
