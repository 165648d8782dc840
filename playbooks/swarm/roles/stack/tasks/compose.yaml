- name: Copy the configs and secrets of the Compose files
  copy:
    src: "{{ omit if stack_overridden else stack_model[item.0][item.1].file }}"
    content: "{{ stack_configs[item.1] if stack_overridden else omit }}"
    dest: "{{ stack_shared_dir }}/stack/{{ item | join('-') }}"
    mode: "0600"
  vars:
    stack_overridden: "{{ item.0 == 'configs' and item.1 in stack_configs }}"
  loop: "{{ stack_uploads }}"
  loop_control:
    label: "{{ item | join('-') }}"
  diff: false
  register: stack_uploaded

# The diff would show the services' environments. The deployment shows the changes with those values masked.
- name: Write the stack file from the Compose files
  template:
    src: compose.yaml.j2
    dest: "{{ stack_shared_dir }}/stack/stack.yaml"
    mode: "0600"
  diff: false
