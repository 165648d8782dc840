- name: Stop the server
  service:
    name: "{{ postgres_unit }}"
    state: stopped

# The old directory may hold data that no other server has.
- name: Keep its data aside
  command: mv --no-target-directory --backup=numbered {{ postgres_data }} {{ postgres_data }}.old
  args:
    removes: "{{ postgres_data }}"

- name: Copy the data of the server that takes writes
  command:
    argv:
      - "{{ cluster_system.postgres_programs }}/pg_basebackup"
      - --pgdata={{ postgres_data }}
      - --dbname=host={{ cluster_addresses[postgres_primary] }} port={{ postgres_port }} user=replicator passfile={{ postgres_etc }}/replication.pass
      - --wal-method=stream
      - --checkpoint=fast
  become: true
  become_user: postgres

- name: Let the server follow
  copy:
    content: ""
    dest: "{{ postgres_data }}/standby.signal"
    owner: postgres
    group: postgres
    mode: "0600"
