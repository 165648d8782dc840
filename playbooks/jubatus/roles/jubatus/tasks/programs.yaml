- name: Install the programs
  binary:
    path: "{{ jubatus_path }}/{{ item }}"
    src: "{{ jubatus_programs }}/{{ item }}"
  loop: "{{ [jubatus_server] + (['jubavisor'] if jubatus_uses_jubactl else []) }}"
  register: jubatus_copied
  when: jubatus_programs | length > 0
