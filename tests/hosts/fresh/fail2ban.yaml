- name: Shut out who guesses passwords
  hosts: all
  become: true
  tasks:
    - name: Install it
      apt: {name: [fail2ban, python3-systemd]}
    - name: Jails
      copy:
        dest: /etc/fail2ban/jail.local
        content: |
          [DEFAULT]
          bantime = 1h
          [sshd]
          enabled = true
          backend = systemd
      notify: restart fail2ban
    - name: An own filter
      copy: {dest: /etc/fail2ban/filter.d/shop.conf, content: "[Definition]\nfailregex = ^refused <HOST>$\n"}
      notify: restart fail2ban
    - name: It runs
      service: {name: fail2ban, state: started, enabled: true}
  handlers:
    - name: restart fail2ban
      service: {name: fail2ban, state: restarted}
