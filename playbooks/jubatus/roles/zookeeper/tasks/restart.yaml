# Restarts the server on the host `zookeeper_turn` if it is outdated. Every host includes this file, so that the others wait.
- name: Restart one server, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname == zookeeper_turn and zookeeper_outdated
  block:
    - name: Wait until the other servers are in service
      uri:
        url: "{{ hostvars[item].zookeeper_status_url }}"
      loop: "{{ ansible_play_hosts | select('in', ensemble_inventory) | reject('equalto', inventory_hostname) | list }}"
      delegate_to: "{{ item }}"
      register: zookeeper_answer
      until: zookeeper_answer.json.server_stats.server_state | default('none') in ['leader', 'follower']
      retries: "{{ zookeeper_timeout }}"
      delay: 1
      # A server that the same run removes may have taken the majority with it, and the restart then restores it.
      when: ensemble_inventory | length == groups['zookeeper'] | length

    - name: Apply the change
      import_tasks: configure.yaml
      vars:
        zookeeper_must_serve: true

    - name: Wait until the restarted server is in service
      uri:
        url: "{{ zookeeper_admin }}"
      register: zookeeper_answer
      until: zookeeper_answer.json.server_stats.server_state | default('none') in ['leader', 'follower', 'standalone']
      retries: "{{ zookeeper_timeout }}"
      delay: 1
