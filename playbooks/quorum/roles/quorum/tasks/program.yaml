- name: Install geth
  binary:
    path: "{{ quorum_path }}"
    src: "{{ quorum_binary }}"
  register: quorum_program
