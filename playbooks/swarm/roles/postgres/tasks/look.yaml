- name: See whether this playbook set the server up
  stat:
    path: "{{ postgres_etc }}/conf.d/server.conf"
  register: postgres_seen

- name: See whether it follows another server
  stat:
    path: "{{ postgres_data }}/standby.signal"
  register: postgres_standby

- name: Ask it whether it takes writes
  postgresql_query:
    query: SELECT NOT pg_is_in_recovery() AS writes, timeline_id AS timeline FROM pg_control_checkpoint()
  become: true
  become_user: postgres
  register: postgres_asked
  failed_when: false
  when: postgres_seen.stat.exists

- name: Tell the others
  set_fact:
    postgres_seat:
      host: "{{ inventory_hostname }}"
      led: "{{ postgres_seen.stat.exists and not postgres_standby.stat.exists }}"
      writes: "{{ (postgres_asked.query_result | default([{}], true) | first).writes | default(false) }}"
      timeline: "{{ (postgres_asked.query_result | default([{}], true) | first).timeline | default(0) }}"
      follows: "{{ postgres_standby.stat.exists }}"
