- name: Prepare the shared directory
  include_tasks: share.yaml
  when: inventory_hostname == swarm_first

- name: Load the image archives
  docker_image:
    name: "{{ item.key }}"
    source: load
    load_path: "{{ stack_shared_dir }}/images/{{ item.value | basename }}"
    # An archive may hold several images, and one load replaces them all.
    force_source: >-
      {{ hostvars[swarm_first].stack_copied | default({}) is changed
         and item == stack_archives | dict2items | selectattr('value', 'equalto', item.value) | first }}
  loop: "{{ stack_archives | dict2items }}"
  loop_control:
    label: "{{ item.key }}"

- name: Deploy the application
  include_tasks: deploy.yaml
  when: inventory_hostname == swarm_first

- name: Wait until the application responds on every host
  include_tasks: check.yaml
