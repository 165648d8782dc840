- name: Check that the standbys have a primary
  assert:
    that: postgres_seats | selectattr('follows') | list | length == 0 or postgres_seats | rejectattr('follows') | selectattr('led') | list | length > 0
      or postgres_seats | selectattr('writes') | list | length > 0
    fail_msg: >-
      there are only standbys: promote the most up-to-date standby by running `runuser -u postgres -- psql -c 'SELECT pg_promote()'` there,
      and apply again
    quiet: true
  any_errors_fatal: true
