# A Jubatus server exits if it loses its session. If all servers of a cluster do, they start again with an empty model.

# A new leader renews every session, also those of clients that have exited. Jubatus asks for a timeout of 10 seconds. ZooKeeper grants at
# least two ticks, and expires sessions once per tick.
- name: Wait until the sessions of ended clients expire
  wait_for:
    timeout: "{{ 10 + (3 * zookeeper_tick | int / 1000) | round(0, 'ceil') | int }}"

- name: List the sessions that remain
  uri:
    url: "{{ zookeeper_dump_url }}"
  register: zookeeper_dump_after
  until: zookeeper_dump_after.json.session_id_to_ephemeral_paths is defined
  retries: "{{ zookeeper_timeout }}"
  delay: 1

- name: Check that a server with the model has kept its session
  assert:
    that: zookeeper_lost_models | length == 0
    fail_msg: >-
      the model of the Jubatus cluster {{ zookeeper_lost_models | map('dirname') | map('basename') | join(', ') }} is lost, because all its
      servers lost their sessions while ZooKeeper restarted. Apply again to finish, and then load a saved model
    quiet: true
  any_errors_fatal: true
