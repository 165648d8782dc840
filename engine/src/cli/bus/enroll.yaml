# The playbook behind `engine enroll`. It installs the program, a key, and a service that connects the host to the bus.
- hosts: "{{ enrolled_hosts }}"
  become: true
  vars:
    folder: /etc/engine/bus
    program: /usr/local/bin/engine
    over_bus: "{{ ansible_connection | default('ssh') == 'bus' }}"
  tasks:
    - name: Check the host's architecture
      assert:
        that: ansible_facts.architecture == architecture
        fail_msg: "this binary is for {{ architecture }}; pass a binary for {{ ansible_facts.architecture }} with `--program`"
        quiet: true
    - name: Install the program
      copy: {src: "{{ own_program }}", dest: "{{ program }}", mode: "0755"}
      notify: Reconnect
    - name: Generate a key
      command:
        argv: ["{{ program }}", bus, key, --bus-folder, "{{ folder }}", --name, "{{ inventory_hostname }}"]
        creates: "{{ folder }}/key"
    - name: Read the public key
      command:
        argv: ["{{ program }}", bus, key, --bus-folder, "{{ folder }}", --name, "{{ inventory_hostname }}"]
      register: key
      changed_when: false
    - name: Trust this controller
      lineinfile: {path: "{{ folder }}/controllers", line: "{{ controller }}", create: true, mode: "0600"}
    - name: Store the login for the bus
      copy: {src: "{{ login_file }}", dest: "{{ folder }}/login", mode: "0600"}
      when: login_file is not none
      no_log: true
      notify: Reconnect
    - name: Write the unit file
      copy:
        dest: /etc/systemd/system/engine-agent.service
        mode: "0600"
        content: |
          [Unit]
          Description=Lets trusted controllers of engine reach this host over a message bus
          Wants=network-online.target
          After=network-online.target

          [Service]
          ExecStart={{ program }} agent --bus {{ servers }} --bus-folder {{ folder }} --name {{ inventory_hostname }}
          Environment=HOME=/root
          Restart=always
          RestartSec=5
          # As for sshd: what a task left running goes on.
          KillMode=process

          [Install]
          WantedBy=multi-user.target
      notify: Reconnect
    - name: Start the service
      systemd: {name: engine-agent, enabled: true, state: started, daemon_reload: true}
    - name: Trust the host
      lineinfile:
        path: "{{ workers }}"
        regexp: "^{{ inventory_hostname | regex_escape }}\\s"
        # The host's answer must not be able to add a role or a line.
        line: "{{ inventory_hostname }} {{ key.stdout | regex_findall('[A-Za-z0-9+/]{43}=') | last }} host"
        create: true
        mode: "0600"
      delegate_to: localhost
      become: false
    - meta: flush_handlers
    - name: Reach the host over the bus; until this works, keep sshd running
      shell: >-
        ENGINE_BUS=$(cat {{ url_file | quote }})
        exec {{ controller_program | quote }} bus ping --bus-folder {{ controller_folder | quote }} -- {{ inventory_hostname | quote }}
      changed_when: false
      delegate_to: localhost
      become: false
  handlers:
    - name: Restart the service
      listen: Reconnect
      systemd: {name: engine-agent, state: restarted}
      when: not over_bus
    # The restart ends the connection that this task runs over.
    - name: Schedule a restart of the service
      listen: Reconnect
      command: systemd-run --on-active=2 --timer-property=AccuracySec=100ms systemctl restart engine-agent
      when: over_bus
    - name: Wait for the restart
      listen: Reconnect
      wait_for_connection: {delay: 5, timeout: 120}
      when: over_bus
