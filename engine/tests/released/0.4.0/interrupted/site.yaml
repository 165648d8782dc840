# `state` is what 0.4.0 left in /srv/shop after this playbook had failed, because `open` did not exist.
- hosts: all
  gather_facts: false
  tasks:
    - name: Run once
      shell: echo once >> log
    - name: Add a line
      lineinfile: {path: settings, line: workers=2, create: true}
      notify: Reload
    - name: Require a file
      command: test -e open
    - name: Run afterwards
      shell: echo after >> log
  handlers:
    - name: Reload
      shell: echo reloaded >> log
