# Hosts reload an image only in the run that replaces its archive, so a host that is not in that run would keep the old image.
- name: Check the image archives, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname == swarm_first and swarm_seen.stat.exists and stack_state == 'present'
  block:
    - name: Check which archives have been copied before
      stat:
        path: "{{ stack_shared_dir }}/images/{{ item | basename }}"
        get_checksum: false
      loop: "{{ stack_archives.values() | unique }}"
      register: stack_copies

    - name: Compare the archives with their copies
      copy:
        src: "{{ item }}"
        dest: "{{ stack_shared_dir }}/images/{{ item | basename }}"
        mode: "0600"
      loop: "{{ stack_copies.results | selectattr('stat.exists') | map(attribute='item') | list }}"
      check_mode: true
      register: stack_compared

    - name: Check that no archive has changed
      assert:
        that: stack_compared is not changed
        fail_msg: >-
          an archive in stack_archives has changed, and every host has to load it. Run the playbook on all hosts, including
          {{ cluster_missing | join(', ') }}
        quiet: true
