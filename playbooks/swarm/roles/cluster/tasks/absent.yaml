- name: Remove the package repositories
  yum_repository:
    name: "{{ item.name }}"
    state: absent
  loop: "{{ cluster_repositories }}"
  loop_control:
    label: "{{ item.name }}"
