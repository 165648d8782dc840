# Changes the unit and settings of the Pgpools on the hosts `pgpool_wave`. Every host includes this file, so that the others wait.
- name: Configure one wave of Pgpools, or stop all hosts
  any_errors_fatal: true
  when: inventory_hostname in pgpool_wave
  block:
    - name: Write Pgpool's settings
      template:
        src: pgpool.conf.j2
        dest: "{{ pgpool_etc }}/pgpool.conf"
        owner: root
        group: postgres
        mode: "0640"
      notify: Restart Pgpool

    - name: Write the Pgpool node ID
      copy:
        content: "{{ cluster_hosts.index(inventory_hostname) }}\n"
        dest: "{{ pgpool_etc }}/pgpool_node_id"
        owner: postgres
        group: postgres
        mode: "0644"
      notify: Restart Pgpool

    - name: Write pool_hba.conf
      template:
        src: pool_hba.conf.j2
        dest: "{{ pgpool_etc }}/pool_hba.conf"
        owner: root
        group: postgres
        mode: "0640"
      notify: Restart Pgpool

    - name: Write pool_passwd
      copy:
        content: |
          pgpool:TEXT{{ postgres_pool_password }}
          {{ postgres_user }}:TEXT{{ postgres_password }}
        dest: "{{ pgpool_etc }}/pool_passwd"
        owner: postgres
        group: postgres
        mode: "0600"
      notify: Restart Pgpool

    - name: Write the administrator's credentials
      copy:
        content: "pgpool:{{ postgres_pool_password | hash('md5') }}\n"
        dest: "{{ pgpool_etc }}/pcp.conf"
        owner: postgres
        group: postgres
        mode: "0600"
      notify: Restart Pgpool

    - name: Create the systemd drop-in directory
      file:
        path: /etc/systemd/system/{{ pgpool_unit }}.service.d
        state: directory
        mode: "0755"

    - name: Write the systemd drop-in
      template:
        src: cluster.conf.j2
        dest: /etc/systemd/system/{{ pgpool_unit }}.service.d/cluster.conf
        mode: "0644"
      notify: Restart Pgpool

    - name: Use the new settings
      meta: flush_handlers

    - name: Record the Pgpool's members
      copy:
        content: "{{ pgpool_members_digest }}\n"
        dest: "{{ pgpool_etc }}/members.sha256"
        mode: "0600"

    - name: Run Pgpool
      service:
        name: "{{ pgpool_unit }}"
        state: started
        enabled: true

    - name: Wait until Pgpool accepts connections
      wait_for:
        host: "{{ cluster_address }}"
        port: "{{ pgpool_port }}"
        timeout: "{{ cluster_timeout }}"
