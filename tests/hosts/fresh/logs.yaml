- name: Logs go to a server, and old ones go away
  hosts: all
  become: true
  tasks:
    - name: Install rsyslog
      apt: {name: [rsyslog, rsyslog-gnutls, logrotate]}
    - name: Where logs go
      copy: {dest: /etc/rsyslog.d/10-central.conf, content: "*.* @@logs.example.org:6514\n"}
      notify: restart rsyslog
    - name: Keep the application's for a month
      copy: {dest: /etc/logrotate.d/shop, content: "/srv/shop/log/*.log {\n  daily\n  rotate 30\n  missingok\n}\n"}
    - name: Size of the journal
      ini_file: {path: /etc/systemd/journald.conf, section: Journal, option: SystemMaxUse, value: 500M}
      notify: restart journald
    - name: It runs
      service: {name: rsyslog, state: started, enabled: true}
  handlers:
    - name: restart rsyslog
      service: {name: rsyslog, state: restarted}
    - name: restart journald
      service: {name: systemd-journald, state: restarted}
