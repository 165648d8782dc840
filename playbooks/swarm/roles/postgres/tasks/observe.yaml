- name: Find the primary
  include_tasks: look.yaml
  when: cluster_keeps
