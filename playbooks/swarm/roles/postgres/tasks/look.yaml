- name: Check whether PostgreSQL has any configuration
  stat:
    path: /etc/postgresql
  register: postgres_configuration

- name: Find the versions that this playbook has set up
  find:
    paths: /etc/postgresql
    patterns: server.conf
    recurse: true
  register: postgres_settings_files
  when: postgres_configuration.stat.exists

# Each version has its own data directory, so another one would start with an empty database.
- name: Check that the version has not changed
  assert:
    that: postgres_other_versions | length == 0
    fail_msg: >-
      postgres_version cannot change: {{ inventory_hostname }} has the data of PostgreSQL {{ postgres_other_versions | join(', ') }}, but
      the inventory has {{ postgres_version }}. To upgrade, restore a dump of the database into a new cluster
    quiet: true
  vars:
    postgres_other_versions: >-
      {{ postgres_settings_files.files | default([]) | map(attribute='path') | map('regex_findall', '^/etc/postgresql/([^/]+)/main/conf.d/')
         | flatten | reject('equalto', postgres_version | string) | list }}
  any_errors_fatal: true

- name: Check whether this playbook set up the server
  stat:
    path: "{{ postgres_etc }}/conf.d/server.conf"
  register: postgres_seen

- name: Read the server's settings
  slurp:
    path: "{{ postgres_etc }}/conf.d/server.conf"
  register: postgres_configured
  when: postgres_seen.stat.exists

- name: Check whether the server is a standby
  stat:
    path: "{{ postgres_data }}/standby.signal"
  register: postgres_standby

- name: Check whether the server accepts writes
  postgresql_query:
    login_port: "{{ postgres_port }}"
    query: SELECT NOT pg_is_in_recovery() AS writes
  become: true
  become_user: postgres
  register: postgres_asked
  failed_when: false
  when: postgres_seen.stat.exists

# Each promotion writes a history file, whose name is the new timeline in hexadecimal. The control file changes only at a later checkpoint.
- name: List the promotions that the server has seen
  find:
    paths: "{{ postgres_data }}/pg_wal"
    patterns: "*.history"
  register: postgres_history
  when: postgres_seen.stat.exists

- name: Record the server's state
  set_fact:
    postgres_seat:
      host: "{{ inventory_hostname }}"
      led: "{{ postgres_seen.stat.exists and not postgres_standby.stat.exists }}"
      writes: "{{ (postgres_asked.query_result | default([{}], true) | first).writes | default(false) }}"
      runs: "{{ postgres_asked.query_result | default([], true) | length > 0 }}"
      timeline: "{{ (postgres_history.files | default([]) | map(attribute='path') | map('basename') | list + ['00000001.history']) | max }}"
      follows: "{{ postgres_standby.stat.exists }}"
      connections: "{{ postgres_configured.content | default('') | b64decode | regex_findall('(?m)^max_connections = .?([0-9]+)') | last | default(0) }}"
