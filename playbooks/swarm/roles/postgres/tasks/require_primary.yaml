- name: Check that there is a server to follow
  assert:
    that: postgres_seats | selectattr('follows') | list | length == 0 or postgres_seats | rejectattr('follows') | selectattr('led') | list | length > 0
      or postgres_seats | selectattr('writes') | list | length > 0
    fail_msg: >-
      there are only standbys: let the one that is furthest take writes, by `runuser -u postgres -- psql -c 'SELECT pg_promote()'` there,
      and apply again
    quiet: true
  any_errors_fatal: true
