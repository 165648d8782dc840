- name: Write nginx' settings
  template:
    src: nginx.conf.j2
    dest: "{{ stack_shared_dir }}/stack/nginx.conf"
    mode: "0600"
  when: not stack_compose_files

- name: Write the stack's file
  template:
    src: stack.yaml.j2
    dest: "{{ stack_shared_dir }}/stack/stack.yaml"
    mode: "0600"
  when: not stack_compose_files

- name: Prepare the Compose files
  include_tasks: compose.yaml
  when: stack_compose_files | length > 0

- name: Log in to the registry
  docker_login:
    registry_url: "{{ stack_registry }}"
    username: "{{ stack_registry_user }}"
    password: "{{ stack_registry_password }}"
  when: stack_registry_user | length > 0

- name: Deploy the stack
  docker_stack:
    name: "{{ stack_name }}"
    compose: ["{{ stack_shared_dir }}/stack/stack.yaml"]
    prune: true
    resolve_image: "{{ 'never' if stack_archives else 'always' }}"
    with_registry_auth: "{{ stack_registry_user | length > 0 }}"

- name: Wait until the service updates finish
  docker_swarm_info:
    services: true
    services_filters:
      label: com.docker.stack.namespace={{ stack_name }}
  register: stack_deployed
  until: stack_updates | select('equalto', 'updating') | list | length == 0
  retries: "{{ cluster_timeout }}"
  delay: 1

- name: Check that the service updates succeeded
  assert:
    that: stack_updates | reject('equalto', 'completed') | list | length == 0
    fail_msg: "the new containers are not running: see `docker stack ps --no-trunc {{ stack_name }}`"
    quiet: true

# A request to nginx does not reach every service. A task can stay pending for as long as a host is down.
- name: Wait until the containers of every service run
  docker_swarm_info:
    tasks: true
    tasks_filters:
      label: com.docker.stack.namespace={{ stack_name }}
    verbose_output: true
  register: stack_tasks
  until: stack_tasks.tasks is defined and stack_starting | length == 0
  retries: "{{ cluster_timeout }}"
  delay: 1
  failed_when: false
  when: stack_compose_files | length > 0

- name: Check that the containers of every service run
  assert:
    that: stack_tasks.tasks is defined and stack_starting | length == 0
    fail_msg: "some containers are not running: see `docker stack ps --no-trunc {{ stack_name }}` on {{ inventory_hostname }}"
    quiet: true
  when: stack_compose_files | length > 0
