- name: Check that the address of every ZooKeeper server is known
  assert:
    that: "'' not in jubatus_zookeeper.split(',')"
    fail_msg: >-
      the address of a ZooKeeper server that is not in this run cannot be taken from the inventory. Set it there without using facts,
      or run the playbook on all hosts of the group `zookeeper`
    quiet: true
  when: jubatus_state != 'absent'

- name: Check the proxy's settings
  import_tasks: require_clients.yaml

- name: Check that the launcher can be used
  assert:
    that: jubatus_launcher == 'systemd' or jubatus_uses_jubactl and not jubatus_is_partial_run
    fail_msg: >-
      {{ 'jubactl acts on every supervisor, so run the playbook on all hosts of the group `jubatus`' if jubatus_uses_jubactl
         else 'set jubatus_launcher to systemd or jubactl' }}
    quiet: true
  when: jubatus_state != 'absent'

- name: List the addresses that the supervisors may use
  setup:
    gather_subset: ["!all", "!min", network]
    filter: [ansible_all_ipv4_addresses]
  when: jubatus_uses_jubactl and jubatus_firewall | bool

# jubactl would start servers on a supervisor that is leaving.
- name: Make the node {{ jubatus_state }}
  include_tasks: absent.yaml
  when: jubatus_state == 'absent' and jubatus_uses_jubactl

- name: Make the node {{ jubatus_state }}
  include_tasks: present.yaml
  when: jubatus_state != 'absent'

- name: Make the node {{ jubatus_state }}
  include_tasks: absent.yaml
  when: jubatus_state == 'absent' and not jubatus_uses_jubactl

- name: Wait until all processes have registered
  include_tasks: registered.yaml
  when: jubatus_state != 'absent'
