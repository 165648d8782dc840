- name: Wait until the learner has caught up
  import_tasks: health.yaml

- name: Make the learner a voter
  vars:
    quorum_via: "{{ quorum_gateway }}"
    quorum_change: {jsonrpc: "2.0", id: 1, method: raft_promoteToPeer, params: ["{{ quorum_own_id }}"]}
    quorum_is_committed: >-
      {{ quorum_listed | selectattr('raftId', 'equalto', quorum_own_id) | selectattr('role', 'in', ['minter', 'verifier']) | list | length > 0 }}
  block:
    # The request fails if the node is a voter already, so only the member list decides.
    - name: Promote it to a voter
      uri:
        url: "{{ hostvars[quorum_via].quorum_url }}"
        method: POST
        body_format: json
        body: "{{ quorum_change }}"
      delegate_to: "{{ quorum_via }}"
      throttle: 1
      changed_when: true

    - name: Confirm the promotion
      import_tasks: confirm.yaml
