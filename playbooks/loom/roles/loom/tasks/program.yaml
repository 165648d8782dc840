- name: Install the binary
  binary:
    name: loom
    path: "{{ loom_path }}"
    src: "{{ loom_binary | default(omit, true) }}"
    url: "{{ loom_url | default(omit, true) }}"
    checksum: "{{ loom_checksum | default(omit, true) }}"
    version: "{{ loom_binary_version | default(omit, true) }}"
    version_command: [version]
  register: loom_installed

# `loom init` reads DPOSVersion to choose the contracts of the genesis.
- name: Write loom.yml
  template:
    src: loom.yml.j2
    dest: "{{ loom_home }}/loom.yml"
    owner: "{{ loom_owner }}"
    group: "{{ loom_owner }}"
    mode: "0644"
  register: loom_configuration
