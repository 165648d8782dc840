- name: Strict logins
  hosts: all
  become: true
  tasks:
    - name: Install what checks passwords
      apt: {name: [libpam-pwquality, openssh-server]}
    - name: Rules for ssh
      copy:
        dest: /etc/ssh/sshd_config.d/10-strict.conf
        mode: "0600"
        content: |
          PasswordAuthentication no
          X11Forwarding no
          MaxAuthTries 3
        validate: /usr/sbin/sshd -t -f %s
      notify: reload ssh
    - name: Rules for passwords
      lineinfile: {path: /etc/security/pwquality.conf, regexp: '^#? ?minlen', line: minlen = 14}
    - name: Lock screens
      copy: {dest: /etc/profile.d/timeout.sh, content: "TMOUT=900\nreadonly TMOUT\nexport TMOUT\n"}
    - name: It runs
      service: {name: ssh, state: started, enabled: true}
  handlers:
    - name: reload ssh
      service: {name: ssh, state: reloaded}
