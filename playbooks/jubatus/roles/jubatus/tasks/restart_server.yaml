- name: Restart one server, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname == jubatus_turn.host and jubatus_turn.port in jubatus_outdated
  vars:
    jubatus_entry: "{{ jubatus_address }}_{{ jubatus_turn.port }}"
  block:
    - name: Wait until another server has the model
      znode:
        hosts: "{{ jubatus_zookeeper }}"
        name: "{{ jubatus_actors }}/actives"
        op: list
      register: jubatus_actives
      until: jubatus_actives.children is defined and jubatus_active != [jubatus_entry]
      retries: "{{ jubatus_timeout }}"
      delay: 1
      changed_when: false

    # The registration of a killed process remains until its session expires.
    - name: Read the server's registration
      znode:
        hosts: "{{ jubatus_zookeeper }}"
        name: "{{ jubatus_actors }}/actives/{{ jubatus_entry }}"
        op: get
      register: jubatus_previous
      changed_when: false
      failed_when: false

    - name: Install the new programs
      import_tasks: programs.yaml

    - name: Apply the change
      import_tasks: server_units.yaml
      vars:
        jubatus_unit_ports: ["{{ jubatus_turn.port }}"]
        jubatus_restart_now: true
      # This makes `engine undo` restart one host at a time too.
      throttle: 1

    - name: Wait until the restarted server has copied the model
      znode:
        hosts: "{{ jubatus_zookeeper }}"
        name: "{{ jubatus_actors }}/actives/{{ jubatus_entry }}"
        op: get
      register: jubatus_current
      until: jubatus_current.stat.czxid | default(0) > jubatus_previous.stat.czxid | default(0)
      retries: "{{ jubatus_timeout }}"
      delay: 1
      changed_when: false
