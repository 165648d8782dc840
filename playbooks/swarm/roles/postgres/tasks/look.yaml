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
    query: SELECT NOT pg_is_in_recovery() AS writes, timeline_id AS timeline FROM pg_control_checkpoint()
  become: true
  become_user: postgres
  register: postgres_asked
  failed_when: false
  when: postgres_seen.stat.exists

- name: Record the server's state
  set_fact:
    postgres_seat:
      host: "{{ inventory_hostname }}"
      led: "{{ postgres_seen.stat.exists and not postgres_standby.stat.exists }}"
      writes: "{{ (postgres_asked.query_result | default([{}], true) | first).writes | default(false) }}"
      timeline: "{{ (postgres_asked.query_result | default([{}], true) | first).timeline | default(0) }}"
      follows: "{{ postgres_standby.stat.exists }}"
      connections: "{{ postgres_configured.content | default('') | b64decode | regex_findall('(?m)^max_connections = .?([0-9]+)') | last | default(0) }}"
