# A validator does not vote while it fetches blocks, so the next one must not stop yet.
- name: Wait until the validator has caught up
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/status
  register: loom_sync
  until: not loom_sync.json.result.sync_info.catching_up | default(false) and loom_sync.status == 200
  retries: "{{ loom_timeout }}"
  delay: 1
  when: loom_node.validator in loom_validators
