- name: Write the script that starts and stops the node
  template:
    src: node.j2
    dest: "{{ loom_home }}/node"
    mode: "0755"
  diff: false
  register: loom_script

- name: Look for the node's process id
  stat:
    path: "{{ loom_home }}/loom.pid"
  register: loom_pid_file

- name: Read the node's process id
  slurp:
    path: "{{ loom_home }}/loom.pid"
  register: loom_pid
  when: loom_pid_file.stat.exists

- name: Find the executable of that process
  stat:
    path: /proc/{{ loom_pid.content | b64decode | trim }}/exe
  register: loom_process
  when: loom_pid_file.stat.exists

# The file and the process end together, so `engine drift` reports a dead node, and `engine destroy` stops a live one.
- name: Mark the node as running
  copy:
    content: ""
    dest: "{{ loom_home }}/running"
    mode: "0644"
  register: loom_marker

- name: Start the node
  command: "{{ loom_home | quote }}/node start"
  when: >-
    loom_marker is changed or not loom_pid_file.stat.exists
    or loom_process.stat.lnk_source | default('') != loom_path
    or loom_script is changed or loom_installed is changed or loom_configuration is changed or loom_peer_port is changed
    or loom_genesis is changed
