- name: Stop the server
  service:
    name: "{{ postgres_unit }}"
    state: stopped

# The old directory may hold data that no other server has.
- name: Move the old data directory aside
  command: mv --no-target-directory --backup=numbered {{ postgres_data }} {{ postgres_data }}.old
  args:
    removes: "{{ postgres_data }}"

- name: Take a base backup of the primary
  command:
    argv:
      - "{{ cluster_system.postgres_programs }}/pg_basebackup"
      - --pgdata={{ postgres_data }}
      - --dbname=host={{ cluster_addresses[postgres_primary] }} port={{ postgres_port }} user=replicator passfile={{ postgres_etc }}/replication.pass
      - --wal-method=stream
      - --checkpoint=fast
  become: true
  become_user: postgres

- name: Follow the primary
  import_tasks: follow.yaml

- name: Mark the server as a standby
  copy:
    content: ""
    dest: "{{ postgres_data }}/standby.signal"
    owner: postgres
    group: postgres
    mode: "0600"
