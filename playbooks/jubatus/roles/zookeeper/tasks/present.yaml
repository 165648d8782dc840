- name: Determine the server's address
  include_tasks: seat.yaml

# If this host's own entry differs from the inventory, a play or role variable overrides it, and would override the others too.
- name: Check that the inventory describes the members that are not in this run
  assert:
    that:
      - ensemble_unresolved | length == 0
      - "ensemble_inventory[inventory_hostname] | default({}) == {'server': zookeeper_server, 'client': zookeeper_client}"
    fail_msg: >-
      the id, address and ports of {{ zookeeper_missing | join(', ') }} cannot be taken from the inventory. Set them there without
      using facts, or run the playbook on all hosts of the group `zookeeper`
    quiet: true
  any_errors_fatal: true
  when: zookeeper_missing | length > 0

- name: Check whether the server is in service
  uri:
    url: "{{ zookeeper_admin }}"
  register: zookeeper_before
  check_mode: false
  failed_when: false

# Debian's cloud images have no package lists.
- name: Look for package lists
  find:
    paths: /var/lib/apt/lists
    patterns: "*_Packages*"
  register: zookeeper_package_lists
  when: ansible_facts.pkg_mgr == 'apt'

- name: List the installed packages
  package_facts:
  when: zookeeper_package_lists.matched | default(1) == 0

# A host that has everything may have no access to a mirror.
- name: Fetch the package lists
  apt:
    update_cache: true
  when:
    - zookeeper_package_lists.matched | default(1) == 0
    - zookeeper_package not in ansible_facts.packages

- name: Install ZooKeeper
  package:
    name: "{{ zookeeper_package }}"

- name: Install the upstream release
  include_tasks: unpack.yaml
  when: zookeeper_archive | length > 0

- name: Create the data directory
  file:
    path: "{{ zookeeper_data }}"
    state: directory
    owner: zookeeper
    group: zookeeper
    mode: "0750"

- name: Prepare to restrict the ports
  include_role:
    name: ensemble
    tasks_from: firewall
  when: zookeeper_firewall | bool

- name: Open the server's ports
  firewall:
    ports: "{{ item.ports }}"
    sources: "{{ item.sources }}"
  loop: "{{ zookeeper_openings }}"
  loop_control:
    label: "{{ item.ports | join(', ') }}"
  when: zookeeper_firewall | bool

# A server that is not in service has nothing to lose, and may need the restart to recover.
- name: Configure a server that is not in service
  import_tasks: configure.yaml
  when: zookeeper_mode_before not in ['leader', 'follower']

- name: Record whether the server was started
  set_fact:
    zookeeper_was_started: "{{ zookeeper_unit is changed }}"

- name: Check whether the server needs a restart
  import_tasks: configure.yaml
  check_mode: true

- name: Decide whether to restart the server
  set_fact:
    zookeeper_outdated: "{{ zookeeper_differs }}"
    zookeeper_is_outdated_leader: "{{ zookeeper_differs and zookeeper_mode_before == 'leader' }}"
    zookeeper_restarts: "{{ zookeeper_differs or zookeeper_was_started }}"
  vars:
    zookeeper_differs: "{{ zookeeper_id_file is changed or zookeeper_settings_file is changed or zookeeper_unit is changed }}"

# Jubatus servers exit, and so lose their model, if the ensemble has no leader for several seconds. The leader restarts last, because
# servers with different member lists may be unable to elect another.
- name: Restart outdated servers one at a time
  include_tasks: restart.yaml
  loop: "{{ ansible_play_hosts | reject('in', zookeeper_outdated_leaders) | list + zookeeper_outdated_leaders }}"
  loop_control:
    loop_var: zookeeper_turn

- name: Wait until the ensemble has a leader
  include_tasks: elected.yaml

- name: Declare the server's readiness check for undo and drift
  import_tasks: unit.yaml
  vars:
    zookeeper_restart_now: false
    zookeeper_must_serve: true
