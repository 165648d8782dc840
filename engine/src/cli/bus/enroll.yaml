# What `engine enroll` applies: a host gets the program, a key, and a service that connects it to the bus.
- hosts: "{{ enrolled_hosts }}"
  become: true
  vars:
    folder: /etc/engine/bus
    program: /usr/local/bin/engine
    over_bus: "{{ ansible_connection | default('ssh') == 'bus' }}"
  tasks:
    - name: This program runs there
      assert:
        that: ansible_facts.architecture == architecture
        fail_msg: "this is a program for {{ architecture }}; name one for {{ ansible_facts.architecture }} with `--program`"
        quiet: true
    - name: Install the program
      copy: {src: "{{ own_program }}", dest: "{{ program }}", mode: "0755"}
      notify: Connect anew
    - name: Make a key
      command:
        argv: ["{{ program }}", bus, key, --bus-folder, "{{ folder }}", --name, "{{ inventory_hostname }}"]
        creates: "{{ folder }}/key"
    - name: Ask for the public key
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
      notify: Connect anew
    - name: Describe the service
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
      notify: Connect anew
    - name: Start the service
      systemd: {name: engine-agent, enabled: true, state: started, daemon_reload: true}
    - name: Trust the host
      lineinfile:
        path: "{{ workers }}"
        regexp: "^{{ inventory_hostname | regex_escape }}\\s"
        line: "{{ key.stdout }}"
        create: true
        mode: "0600"
      delegate_to: localhost
      become: false
  handlers:
    - name: Restart the service
      listen: Connect anew
      systemd: {name: engine-agent, state: restarted}
      when: not over_bus
    # The restart ends the connection that this task runs over.
    - name: Schedule a restart of the service
      listen: Connect anew
      command: systemd-run --on-active=2 --timer-property=AccuracySec=100ms systemctl restart engine-agent
      when: over_bus
    - name: Wait for the restart
      listen: Connect anew
      wait_for_connection: {delay: 5, timeout: 120}
      when: over_bus
    - name: Wait for the host to join the bus
      listen: Connect anew
      shell: |
        for attempt in $(seq 20); do
          start=$(systemctl show -p InvocationID --value engine-agent)
          journalctl -q -o cat "_SYSTEMD_INVOCATION_ID=$start" | grep -q 'waits for controllers' && exit 0
          sleep 0.5
        done
        exit 1
      when: not over_bus
      register: joined
      changed_when: false
      failed_when: false
    # Hosts may be enrolled before the bus exists, so this does not fail the command.
    - name: Check that the host is on the bus
      listen: Connect anew
      fail: {msg: "the host is not on the bus yet, so keep sshd running; see `journalctl -u engine-agent` there"}
      when: not over_bus and joined.rc != 0
      ignore_errors: true
