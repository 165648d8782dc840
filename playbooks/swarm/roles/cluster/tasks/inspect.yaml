# Finds the state of the cluster, and stops all hosts if this run cannot continue safely. Changes nothing.
- name: Check that PostgreSQL accepts the connections of every Pgpool
  assert:
    that: postgres_settings.max_connections | int >= cluster_needed_connections | int
    fail_msg: >-
      the Pgpools need {{ cluster_needed_connections }} connections. Raise or remove max_connections in postgres_settings, or lower
      pgpool_connections
    quiet: true
  any_errors_fatal: true
  when: "'max_connections' in postgres_settings"

# Earlier versions let only a superuser change the primary that a standby follows.
- name: Check that Pgpool can fail over this version of PostgreSQL
  assert:
    that: postgres_version | int >= 15
    fail_msg: postgres_version must be 15 or later
    quiet: true
  any_errors_fatal: true

- name: Inspect the current state
  include_role:
    name: "{{ cluster_part }}"
    tasks_from: observe
  loop: [swarm, gluster, postgres]
  loop_control:
    loop_var: cluster_part

# These hosts are excluded by --limit, unreachable or failed. They are still members.
- name: List the hosts that are not in this run
  set_fact:
    cluster_missing: "{{ groups['swarm'] | reject('in', ansible_play_hosts) | list }}"

- name: Inspect the hosts that are not in this run
  include_tasks: missing.yaml
  when: cluster_missing | length > 0

# This advice is only safe if every keeper is in the run. Otherwise the role's missing.yaml has already found a primary.
- name: Check that the standbys have a primary
  include_role:
    name: postgres
    tasks_from: require_primary
  when: cluster_missing_keepers | length == 0

- name: Check that the primary has the latest data
  include_role:
    name: postgres
    tasks_from: require_latest
