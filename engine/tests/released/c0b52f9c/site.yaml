# `plan.json` is the plan that commit c0b52f9c wrote for this playbook.
- hosts: localhost
  gather_facts: false
  tasks:
    - name: Use the output of a command that is usually volatile
      copy: {dest: epoch, content: "{{ lookup('pipe', 'date -u -d @0 +%Y') }}\n"}
    - block:
        - name: Run a command that reports no change
          shell: echo looked >> log
          changed_when: false
          register: looked
      rescue:
        - name: Roll back
          file: {path: log, state: absent}
    - name: Remove a file if the command succeeded
      file: {path: old, state: absent}
      when: looked is succeeded
    - name: Notify a handler under an unknown condition
      command: "true"
      when: looked.rc == 0
      notify: Handle it
  handlers:
    - name: Handle it
      command: touch handled
