# A supervisor tries to register only once, before it listens. If its predecessor's znode has not expired by then, it stays unregistered.
# A restart would end its servers, which may have the only copy of the model, so the playbook registers it instead.

# systemd creates this link whenever it starts the unit.
- name: Read the supervisor's start time
  stat:
    path: /run/systemd/units/invocation:jubavisor.service
  register: jubatus_invocation

- name: List the supervisors' registrations
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: /jubatus/supervisors
    op: list
  register: jubatus_visors
  changed_when: false

# A znode can expire after it was listed.
- name: Read the supervisors' registrations
  znode:
    hosts: "{{ jubatus_zookeeper }}"
    name: /jubatus/supervisors/{{ item }}
    op: get
  loop: "{{ jubatus_visors.children }}"
  register: jubatus_registrations
  changed_when: false
  failed_when: false

- name: Repair the supervisor's registration
  vars:
    jubatus_found: "{{ jubatus_registrations.results | selectattr('stat', 'defined') | list }}"
    jubatus_substitutes: "{{ jubatus_found | selectattr('value', 'equalto', jubatus_substitute_value) | map(attribute='item') | list }}"
    jubatus_own: "{{ jubatus_found | selectattr('item', 'in', jubatus_supervisors) | rejectattr('item', 'in', jubatus_substitutes) | list }}"
    jubatus_expiring: "{{ jubatus_own | selectattr('stat.ctime', 'lt', jubatus_invocation.stat.mtime | default(0) * 1000) | list }}"
    jubatus_is_registered: "{{ jubatus_own | length > jubatus_expiring | length }}"
  block:
    # jubactl divides the servers among all registrations, so each supervisor must have exactly one.
    - name: Remove obsolete registrations
      znode:
        hosts: "{{ jubatus_zookeeper }}"
        name: /jubatus/supervisors/{{ item }}
        state: absent
      loop: >-
        {{ jubatus_expiring | map(attribute='item') | list
           + jubatus_substitutes | intersect(jubatus_supervisors) | difference([] if jubatus_is_registered else [jubatus_substitute | basename])
           + jubatus_substitutes | difference(jubatus_members | map(attribute='jubatus_supervisors') | flatten) }}
      throttle: 1

    - name: Register a supervisor that has lost its registration
      znode:
        hosts: "{{ jubatus_zookeeper }}"
        name: "{{ jubatus_substitute }}"
        value: "{{ jubatus_substitute_value }}"
        state: present
      when: not jubatus_is_registered
