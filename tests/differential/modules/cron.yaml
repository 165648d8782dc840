before: |
  crontab -r; rm -f /etc/cron.d/x; printf 'A=1\n#Ansible: old\n0 1 * * * old\n' | crontab -
look: |
  crontab -l | grep -v '^# '; cat /etc/cron.d/x 2>/dev/null; ls -l /etc/cron.d/x 2>/dev/null | awk '{print $1,$3}'; true
without: [etc/cron.d]
cases:
  - {name: new, job: "echo hi", minute: "*/5"}
  - {name: old, job: "old", hour: 1, minute: 0}
  - {name: old, job: "new", hour: 2, minute: 0, weekday: 1-5}
  - {name: old, state: absent}
  - {name: none, state: absent}
  - {name: new, job: x, special_time: daily}
  - {name: new, job: x, special_time: reboot, disabled: true}
  - {name: new, job: x, cron_file: x, user: root}
  - {name: new, job: x, cron_file: /etc/cron.d/x, user: daemon, month: 1, day: 2}
  - {name: new, cron_file: x, state: absent, _before: "printf '#Ansible: new\n* * * * * root x\n' >/etc/cron.d/x"}
  - {cron_file: x, state: absent, _before: "echo '* * * * * root x' >/etc/cron.d/x", _raw: {cron_file: x, state: absent}}
  - {name: B, env: true, job: "2"}
  - {name: A, env: true, job: "3"}
  - {name: A, env: true, state: absent}
  - {name: B, env: true, job: "2", insertbefore: A}
  - {name: old, job: y, backup: true}
  - {name: new, job: x, user: daemon, _look: "crontab -u daemon -l | grep -v '^# '"}
  - {name: new, special_time: daily, hour: 1, job: x, _wrong: true}
  - {name: new, _wrong: true}
  - {name: C, env: true, job: "3", insertafter: A}
  - {name: C, env: true, job: "3", insertafter: none}
  - {name: new, job: x, _task: {become: true, become_user: carol}, _look: "crontab -u carol -l | grep -v '^# '; crontab -u carol -r"}
  - {name: old, job: old, special_time: hourly}
  - {name: old, job: "old", hour: 1, minute: 0, disabled: true}
  - {name: old, job: "old", hour: 1, minute: 0, _before: "printf '#Ansible: old\\n#0 1 * * * old\\n' | crontab -"}
  - {name: new, job: x, minute: "1,2", hour: "1-5/2", day: "*/3", month: jan, weekday: sun}
  - {name: new, job: "a\nb"}
  - {name: new, job: "date +\\%F 'q' \"d\""}
  - {name: new, job: x, user: nobody-there}
  - {name: new, job: x, cron_file: x}
  - {name: E, env: true, job: "1 2", cron_file: x, user: root}
  - {name: new, job: y, cron_file: x, user: daemon, backup: true, _before: "printf '#Ansible: new\\n* * * * * root x\\n' >/etc/cron.d/x"}
  - {name: none, env: true, state: absent}
  - {name: new, job: x, insertafter: A, _wrong: true}
  - {name: new, job: x, state: nonsense, _wrong: true}
  - {name: new, job: x, user: daemon, _task: {become: true, become_user: carol}}
  - {name: new, job: x, hour: 4, _before: "echo '* 4 * * * x' | crontab -"}
  - {name: new, job: "date +%F"}
  - {name: new, job: x, _before: "printf '#Ansible: new\\nB=1\\n' | crontab -"}
