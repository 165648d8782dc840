- name: Create the client's directory
  file:
    path: "{{ ethereum_path }}"
    state: directory
    mode: "0755"

- name: Copy the client
  copy:
    src: "{{ ethereum_client }}"
    dest: "{{ ethereum_path }}/client.tar.gz"
    mode: "0644"
  register: ethereum_copied

- name: Read the checksum of the unpacked client
  slurp:
    path: "{{ ethereum_path }}/unpacked"
  register: ethereum_unpacked
  failed_when: false

# `unarchive` would list each of the client's thousands of files.
- name: Unpack the client # noqa: command-instead-of-module
  command: tar --extract --gzip --no-same-owner --recursive-unlink --file {{ ethereum_path }}/client.tar.gz --directory {{ ethereum_path }}
  when: ethereum_unpacked.content | default('') | b64decode != ethereum_copied.checksum

- name: Record the checksum of the unpacked client
  copy:
    content: "{{ ethereum_copied.checksum }}"
    dest: "{{ ethereum_path }}/unpacked"
    mode: "0644"

- name: Install the key generator and the client patches
  copy:
    src: "{{ item }}"
    dest: "{{ ethereum_path }}/{{ item }}"
    mode: "0644"
  loop: [package.json, keys.js, private-chain.js]
