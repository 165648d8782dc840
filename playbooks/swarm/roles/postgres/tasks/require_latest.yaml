# The other servers would be overwritten with copies of a former primary, which lacks the writes since its failover.
- name: Check that the primary has not been superseded
  assert:
    that: hostvars[postgres_primary].postgres_seat.timeline == postgres_newest_first[0].timeline
    fail_msg: >-
      {{ postgres_primary }} is a former primary, and {{ postgres_newest_first[0].host }} has later data. Start PostgreSQL there. If that
      server is a standby, promote the most up-to-date standby by running `runuser -u postgres -- psql -c 'SELECT pg_promote()'` there.
      Then apply again
    quiet: true
  any_errors_fatal: true
