- name: An agent for monitoring
  hosts: all
  become: true
  tasks:
    - name: Install the exporter
      apt: {name: prometheus-node-exporter, install_recommends: false}
    - name: Folder for own figures
      file: {path: /var/lib/prometheus/node-exporter, state: directory, owner: prometheus, group: prometheus}
    - name: Its arguments
      lineinfile:
        path: /etc/default/prometheus-node-exporter
        regexp: '^ARGS='
        line: ARGS="--web.listen-address=127.0.0.1:9100 --collector.systemd"
      notify: restart exporter
    - name: Script for own figures
      copy:
        dest: /usr/local/bin/figures
        mode: "0755"
        content: |
          #!/bin/sh
          echo "packages_upgradable $(apt list --upgradable 2>/dev/null | wc -l)"
    - name: Run it each hour
      copy: {dest: /etc/cron.d/figures, content: "5 * * * * root /usr/local/bin/figures > /var/lib/prometheus/node-exporter/own.prom\n"}
    - name: It runs
      service: {name: prometheus-node-exporter, state: started, enabled: true}
  handlers:
    - name: restart exporter
      service: {name: prometheus-node-exporter, state: restarted}
