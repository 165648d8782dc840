- name: An application in Python behind nginx
  hosts: all
  become: true
  vars: {home: /srv/app}
  tasks:
    - name: Packages
      apt: {name: [python3-venv, nginx, git]}
    - name: Its account
      user: {name: app, system: true, home: "{{ home }}", shell: /usr/sbin/nologin}
      register: account
    - name: Folders
      file: {path: "{{ home }}/{{ item }}", state: directory, owner: app, mode: "0750"}
      loop: [shared, releases, log]
    - name: Environment
      copy: {dest: "{{ home }}/shared/env", content: "PORT=8000\nDATABASE=postgres://db.example.org/shop\n", owner: app, mode: "0600"}
    - name: Python's packages of its own
      command: python3 -m venv {{ home }}/venv
      args: {creates: "{{ home }}/venv/bin/python"}
      become_user: app
    - name: Unit
      template: {src: app.service.j2, dest: /etc/systemd/system/app.service}
      notify: restart app
    - name: Way in
      copy:
        dest: /etc/nginx/sites-enabled/app
        content: |
          server {
              listen 80 default_server;
              location / { proxy_pass http://127.0.0.1:8000; }
          }
      notify: reload nginx
    - name: No default site
      file: {path: /etc/nginx/sites-enabled/default, state: absent}
      notify: reload nginx
    - name: It starts at boot
      systemd: {name: app, enabled: true, daemon_reload: true}
    - name: nginx runs
      service: {name: nginx, state: started, enabled: true}
  handlers:
    - name: restart app
      systemd: {name: app, state: restarted, daemon_reload: true}
    - name: reload nginx
      service: {name: nginx, state: reloaded}
