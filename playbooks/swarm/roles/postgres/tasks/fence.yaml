# A former primary cannot complete a commit, because no standby follows it. It must not run either, because it would serve stale data.
- name: Install the check for a former primary
  template:
    src: check-timeline.sh.j2
    dest: "{{ postgres_timeline_check }}"
    mode: "0755"

- name: Create the server's drop-in directory
  file:
    path: "{{ postgres_drop_in | dirname }}"
    state: directory
    mode: "0755"

- name: Keep a former primary from starting
  copy:
    content: |
      [Unit]
      Wants=network-online.target
      After=network-online.target

      [Service]
      ExecStartPre={{ postgres_timeline_check }}
    dest: "{{ postgres_drop_in }}"
    mode: "0644"
  notify: Reload systemd

# A primary that was only cut off from the network does not start again.
- name: Stop a former primary that still runs
  systemd_unit:
    name: postgresql-fence
    unit:
      Description: Stop PostgreSQL if another server has been promoted
    service:
      ExecStart: >-
        /bin/sh -c 'while sleep 5; do
        systemctl is-active --quiet {{ postgres_unit }} || continue;
        {{ postgres_timeline_check }}; test $$? != 3 || systemctl stop {{ postgres_unit }};
        done'
      Restart: always
    install:
      WantedBy: multi-user.target
