- name: Create a test table through Pgpool
  postgresql_query: &through_pgpool
    login_host: "{{ cluster_address }}"
    login_port: "{{ pgpool_port }}"
    login_user: "{{ postgres_user }}"
    login_password: "{{ postgres_password }}"
    login_db: "{{ postgres_database }}"
    query: CREATE TABLE IF NOT EXISTS cluster_check (host text PRIMARY KEY)
  # A Pgpool that has just started may still be searching for the primary.
  register: postgres_written
  until: postgres_written is succeeded
  retries: "{{ cluster_timeout }}"
  delay: 1
  run_once: true
  changed_when: false

- name: Write through the Pgpool of every host
  postgresql_query:
    <<: *through_pgpool
    query: INSERT INTO cluster_check VALUES (%s) ON CONFLICT DO NOTHING
    positional_args: ["{{ inventory_hostname }}"]
  register: postgres_written
  until: postgres_written is succeeded
  retries: "{{ cluster_timeout }}"
  delay: 1
  changed_when: false

- name: Wait until every server has all rows
  postgresql_query:
    <<: *through_pgpool
    login_port: "{{ postgres_port }}"
    query: SELECT host FROM cluster_check
  register: postgres_read
  until: cluster_in_run | difference(postgres_read.query_result | default([], true) | map(attribute='host') | list) | length == 0
  retries: "{{ cluster_timeout }}"
  delay: 1
  when: cluster_keeps

- name: Remove the table
  postgresql_query:
    <<: *through_pgpool
    query: DROP TABLE cluster_check
  run_once: true
  changed_when: false

- name: Wait until Pgpool reports every server as up
  postgresql_query:
    <<: *through_pgpool
    query: SHOW pool_nodes
  register: postgres_nodes
  until: postgres_nodes.query_result | default([], true) | rejectattr('status', 'equalto', 'up') | list | length == 0
  retries: "{{ cluster_timeout }}"
  delay: 1

- name: Read the server's status
  postgresql_query:
    <<: *through_pgpool
    login_port: "{{ postgres_port }}"
    query: >-
      SELECT split_part(current_setting('server_version'), ' ', 1) AS version,
      CASE WHEN pg_is_in_recovery() THEN 'standby' ELSE 'primary' END AS role,
      (CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END)::text AS lsn
  register: postgres_report
  when: cluster_keeps
