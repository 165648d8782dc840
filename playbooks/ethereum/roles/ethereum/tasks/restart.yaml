# Updates the node's client and unit, and restarts it if they have changed. Run this on one host at a time.
- name: Check that no node has failed
  assert:
    that: ethereum_failed | length == 0
    fail_msg: "{{ ethereum_failed | join(', ') }} failed, so {{ inventory_hostname }} is left as it is"
    quiet: true

- name: Update the client
  import_tasks: client.yaml

- name: Update the unit
  import_tasks: unit.yaml

# With this condition on the last task, a failed update would leave that wait pending, although it is no work.
- name: Note whether the node has restarted
  set_fact:
    ethereum_has_restarted: "{{ ethereum_unit is changed }}"

# A node that has just started is checked too, so that one that fails stops the rollout.
- name: Wait until the node responds
  uri:
    url: "{{ ethereum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_blockNumber, params: []}
  register: ethereum_restarted
  until: ethereum_restarted.json.result is defined
  retries: "{{ ethereum_timeout }}"
  delay: 1
  changed_when: false

# A signer can seal one block without any peer.
- name: Wait until the restarted node has two new blocks
  uri:
    url: "{{ ethereum_rpc }}"
    method: POST
    body_format: json
    body: {jsonrpc: "2.0", id: 1, method: eth_blockNumber, params: []}
  register: ethereum_later
  until: ethereum_later.json.result | default('0x0') | int(base=16) > ethereum_restarted.json.result | int(base=16) + 1
  retries: "{{ ethereum_timeout }}"
  delay: 1
  changed_when: false
  when: ethereum_has_restarted
