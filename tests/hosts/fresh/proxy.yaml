- name: A reverse proxy with certificates
  hosts: all
  become: true
  vars:
    backends: {web-1: 10.0.0.11, web-2: 10.0.0.12}
  tasks:
    - name: Install HAProxy
      apt: {name: haproxy, state: present}
    - name: Folder for certificates
      file: {path: /etc/haproxy/certs, state: directory, owner: root, group: haproxy, mode: "0750"}
    - name: Settings
      template: {src: haproxy.cfg.j2, dest: /etc/haproxy/haproxy.cfg, mode: "0644"}
      notify: reload haproxy
    - name: Log to a file of its own
      copy: {dest: /etc/rsyslog.d/49-haproxy.conf, content: "if $programname startswith 'haproxy' then /var/log/haproxy.log\n& stop\n"}
    - name: Keep the log short
      copy: {dest: /etc/logrotate.d/haproxy, content: "/var/log/haproxy.log {\n  daily\n  rotate 7\n  compress\n}\n"}
    - name: It runs
      service: {name: haproxy, state: started, enabled: true}
  handlers:
    - name: reload haproxy
      service: {name: haproxy, state: reloaded}
