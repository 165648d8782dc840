- name: Nightly backups by a timer
  hosts: all
  become: true
  tasks:
    - name: Install restic
      apt: {name: restic}
    - name: Password and place
      copy: {dest: /etc/restic.env, mode: "0600", content: "RESTIC_REPOSITORY=sftp:backup@backup.example.org:/srv/{{ inventory_hostname }}\nRESTIC_PASSWORD_FILE=/etc/restic.password\n"}
    - name: Program
      copy:
        dest: /usr/local/sbin/backup
        mode: "0750"
        content: |
          #!/bin/sh
          set -eu
          restic backup /etc /home /srv
          restic forget --keep-daily 7 --prune
    - name: Unit
      copy: {dest: /etc/systemd/system/backup.service, content: "[Service]\nType=oneshot\nEnvironmentFile=/etc/restic.env\nExecStart=/usr/local/sbin/backup\n"}
    - name: Timer
      copy: {dest: /etc/systemd/system/backup.timer, content: "[Timer]\nOnCalendar=03:00\nPersistent=true\n[Install]\nWantedBy=timers.target\n"}
    - name: It runs
      systemd: {name: backup.timer, state: started, enabled: true, daemon_reload: true}
