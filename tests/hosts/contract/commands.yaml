# Modules that run programs or wait.
- hosts: all
  gather_facts: false
  tasks:
    - name: Ping
      ping:
    - name: Run a command once
      command: {cmd: touch /srv/command, creates: /srv/command}
    - name: Run a command every time
      command: /bin/true
      tags: [not_idempotent]
    - name: Run a shell command once
      shell: {cmd: echo done >/srv/shell, creates: /srv/shell}
    - name: Run a script once
      script: {cmd: files/touch.sh /srv/script, creates: /srv/script}
    - name: Answer a prompt once
      expect:
        command: sh -c 'printf "Name? "; read name; echo $name >/srv/expect'
        responses: {Name: dora}
        creates: /srv/expect
    - name: Run a module from the library directory
      marker:
    - name: Start a background job
      command: /bin/true
      async: 60
      poll: 0
      register: job
      tags: [not_idempotent]
    - name: Wait for the job
      async_status: {jid: '{{ job.ansible_job_id }}'}
      register: status
      until: status.finished
      retries: 30
      delay: 1
      tags: [not_idempotent]
    - name: Wait for a port
      wait_for: {port: 22, timeout: 30}
