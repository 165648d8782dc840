# `docker stack deploy` does not support `include`, .env files or nested defaults, so Docker Compose resolves the files first.
- name: Resolve the Compose files, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname == swarm_first and stack_state == 'present'
  block:
    - name: Resolve the Compose files on the controller
      command:
        argv: "{{ stack_compose_command + ['--project-name', stack_name] + ['--file'] | product(stack_compose_files) | flatten + ['config'] }}"
      environment: "{{ stack_variables | combine(stack_environment) }}"
      delegate_to: localhost
      become: false
      check_mode: false
      changed_when: false
      failed_when: false
      register: stack_composed

    - name: Check that Docker Compose accepts the files
      assert:
        that: stack_composed.rc == 0
        fail_msg: >-
          `{{ stack_compose_command | join(' ') }} config` failed on the controller. stack_compose_files needs absolute paths, and Docker
          Compose 2.20 or later: {{ stack_composed.stderr | default('') or stack_composed.msg | default('') }}
        quiet: true

    - name: Check that the services use every config in stack_configs
      assert:
        that: stack_unknown_configs | length == 0
        fail_msg: stack_configs sets {{ stack_unknown_configs | join(', ') }}, but no service in the Compose files uses such a config
        quiet: true
      vars:
        stack_unknown_configs: "{{ stack_configs | reject('in', stack_model.configs | default({})) | list }}"
