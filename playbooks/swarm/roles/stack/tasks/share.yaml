- name: Create the shared directories
  file:
    path: "{{ item.path }}"
    state: directory
    owner: "{{ omit if item.owner == '' else item.owner }}"
    mode: "{{ item.mode }}"
  loop: "{{ stack_folders }}"
  loop_control:
    label: "{{ item.path }}"

- name: Write the application's secret key if it is missing
  copy:
    content: "{{ stack_secret_key }}"
    dest: "{{ stack_secret_key_file }}"
    force: false
    owner: "{{ stack_uid }}"
    mode: "{{ stack_secret_key_mode }}"
  diff: false

- name: Check whether there is a certificate
  stat:
    path: "{{ stack_certificate }}"
  register: stack_certified

- name: Create a self-signed certificate
  include_tasks: certify.yaml
  when: not stack_certified.stat.exists

- name: Copy the image archives
  copy:
    src: "{{ item }}"
    dest: "{{ stack_shared_dir }}/images/{{ item | basename }}"
    mode: "0600"
  loop: "{{ stack_archives.values() | unique }}"
  register: stack_copied
