before: |
  userdel -rf ann; useradd -m -u 4001 ann; mkdir -m 700 /home/ann/.ssh; echo 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK old' >/home/ann/.ssh/authorized_keys; chown -R ann /home/ann/.ssh
look: |
  cat /home/ann/.ssh/authorized_keys k 2>/dev/null; ls -lan /home/ann/.ssh | awk '{print $1,$3,$4,$9}'; true
without: [etc, home, var/spool]
cases:
  - {user: ann, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x"}
  - {user: ann, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK old"}
  - {user: ann, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK renamed"}
  - {user: ann, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK old", state: absent}
  - {user: ann, exclusive: true, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x"}
  - {user: ann, comment: hi, key_options: 'no-pty,from="10.0.0.1"', key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x"}
  - {user: ann, path: /srv/m/k, manage_dir: false, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x"}
  - {user: none, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x"}
  - {user: ann, key: "nonsense"}
  - {user: ann, key: "# comment\nssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt a\nssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK b\n"}
  - {user: ann, _before: "rm -rf /home/ann/.ssh", key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x"}
  - {user: ann, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x", _before: rm -r /home/ann, _look: ls /home}
