# Otherwise each repetition of a bad update would take down one more node.
- name: Check that no node has failed
  assert:
    that: loom_failed | length == 0
    fail_msg: "{{ loom_failed | join(', ') }} failed, so {{ inventory_hostname }} is left as it is"
    quiet: true

- name: Count the node's peers
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/net_info
  register: loom_before
  check_mode: false
  changed_when: false
  failed_when: false

- name: Protect a chain that depends on this node
  when: not loom_local | bool and not loom_allow_pause | bool and loom_is_last_needed
  check_mode: true
  block:
    - name: Check whether the program or the settings change
      import_tasks: settings.yaml

    - name: Check whether the unit changes
      import_tasks: unit.yaml

    - name: Check that the chain survives the restart
      assert:
        that: "[loom_installed, loom_configuration, loom_peer_port, loom_unit] | select('changed') | list | length == 0"
        fail_msg: >-
          {{ inventory_hostname }} needs a restart, which would halt the chain because another node is down or disconnected. Repair that
          node first. To accept a pause during each restart, add `-e loom_allow_pause=true`
        quiet: true

- name: Update the program and the settings
  import_tasks: settings.yaml

- name: Run the node as a service
  import_tasks: unit.yaml
  when: not loom_local | bool

- name: Run the node as a process
  include_tasks: process.yaml
  when: loom_local | bool

- name: Wait until the node listens
  wait_for:
    port: "{{ item }}"
    timeout: "{{ loom_timeout }}"
  loop: "{{ loom_common_ports }}"

# A node with a changed port may have no peers until the other nodes have restarted too.
- name: Wait until the node has reconnected to its peers
  uri:
    url: http://127.0.0.1:{{ loom_rpc_port }}/net_info
  register: loom_after
  until: loom_after.json.result.peers | default([]) | length >= loom_before.json.result.peers | default([]) | length
  retries: "{{ loom_timeout }}"
  delay: 1
  when: loom_peer_port is not changed

- name: Wait for a validator
  import_tasks: catch_up.yaml
  when: loom_peer_port is not changed and loom_before.json.result.peers | default([]) | length > 0
