- name: Restart one supervisor and its servers, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname == jubatus_turn.host and jubatus_turn.port in jubatus_outdated
  block:
    - name: Wait until another host has the model
      znode:
        hosts: "{{ jubatus_zookeeper }}"
        name: "{{ jubatus_actors }}/actives"
        op: list
      register: jubatus_actives
      until: jubatus_active | reject('match', jubatus_own_pattern) | list | length > 0
      retries: "{{ jubatus_timeout }}"
      delay: 1
      changed_when: false

    - name: Install the new programs
      import_tasks: programs.yaml

    - name: Apply the change
      import_tasks: supervisor_unit.yaml
      vars:
        jubatus_restart_now: true
      # This makes `engine undo` restart one host at a time too.
      throttle: 1

    - name: Wait until the ended servers are no longer registered
      znode:
        hosts: "{{ jubatus_zookeeper }}"
        name: "{{ jubatus_actors }}/actives"
        op: list
      register: jubatus_actives
      until: jubatus_actives.children is defined and jubatus_active | select('match', jubatus_own_pattern) | list | length == 0
      retries: "{{ jubatus_timeout }}"
      delay: 1
      changed_when: false

    - name: Wait until the restarted supervisor listens
      wait_for:
        port: "{{ jubatus_visor_port }}"
        timeout: "{{ jubatus_timeout }}"

    - name: Read the restarted supervisor's start time
      stat:
        path: /run/systemd/units/invocation:jubavisor.service
      register: jubatus_restart

    # The next step would remove such a registration, which a saved plan has not listed.
    - name: Wait until the ended supervisor is no longer registered
      znode:
        hosts: "{{ jubatus_zookeeper }}"
        name: /jubatus/supervisors/{{ item }}
        op: get
      loop: "{{ jubatus_supervisors }}"
      register: jubatus_predecessor
      until: >-
        jubatus_predecessor.stat is not defined or jubatus_predecessor.value == jubatus_substitute_value
        or jubatus_predecessor.stat.ctime >= jubatus_restart.stat.mtime | default(0) * 1000
      retries: "{{ jubatus_timeout }}"
      delay: 1
      changed_when: false
      failed_when: false

    - name: Keep the restarted supervisor registered
      import_tasks: register_supervisor.yaml

    - name: Start the supervisor's servers again
      command: "{{ jubatus_jubactl_start }}"
      environment: "{{ jubatus_environment }}"
      register: jubatus_started
      failed_when: jubatus_started.rc != 0 or 'failed.' in jubatus_started.stdout

    - name: Wait until the servers have copied the model
      import_tasks: active.yaml
