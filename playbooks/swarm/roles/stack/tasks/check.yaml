- name: Send a request to the application
  uri:
    url: https://{{ cluster_address }}:{{ stack_https_port }}{{ stack_check_path }}
    validate_certs: false
  register: stack_answer
  until: stack_answer.status == 200
  retries: "{{ cluster_timeout }}"
  delay: 1
  changed_when: false
  when: stack_check_path | length > 0
