- name: Wait until the server leads or follows
  uri:
    url: "{{ zookeeper_admin }}"
  register: zookeeper_said
  until: (zookeeper_said.json | default({})).server_stats.server_state | default('none') in ['leader', 'follower', 'standalone']
  retries: "{{ zookeeper_timeout }}"
  delay: 1
  changed_when: false

# The leader may be a member that is not in this run.
- name: Check that one server leads, and all others follow
  assert:
    that:
      - zookeeper_modes | reject('equalto', 'follower') | list | length in ([0, 1] if zookeeper_missing else [1])
      - ensemble_members | length == 1 or 'standalone' not in zookeeper_modes
    fail_msg: the servers do not agree on a leader
    quiet: true
