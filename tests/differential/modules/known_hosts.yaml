before: "printf 'a.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK\\n' >k"
look: |
  cut -c1-60 k n ~/.ssh/known_hosts 2>/dev/null | sed 's/^|1|.*= /HASHED /'; true
cases:
  - {path: /srv/m/k, name: b.example, key: "b.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK"}
  - {path: /srv/m/k, name: a.example, key: "a.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK"}
  - {path: /srv/m/k, name: a.example, state: absent}
  - {path: /srv/m/k, name: none.example, state: absent}
  - {path: /srv/m/n, name: b.example, key: "b.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK", hash_host: true}
  - {path: /srv/m/k, name: a.example, key: "a.example ssh-rsa AAAAB3NzaC1yc2EAAAADAQABAAAAgQDM"}
  - {path: /srv/m/k, name: "[c.example]:2222", key: "[c.example]:2222 ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK"}
  - {path: /srv/m/k, name: a.example, key: "a.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIDAxMjM0NTY3ODlhYmNkZWYwMTIzNDU2Nzg5YWJjZGVm"}
  - {path: /srv/m/k, name: b.example, key: "c.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK"}
  - {path: /srv/m/k, name: b.example}
  - {path: /srv/m/k, name: b.example, key: "nonsense"}
  - {path: /srv/m/d/k, name: b.example, key: "b.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK", _look: "cat d/k; stat -c %a d d/k"}
  - {path: /srv/m/l, name: b.example, key: "b.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK", _before: ln -s k l, _look: "cat k; readlink l"}
  - {path: /srv/m/k, name: a.example, hash_host: true, key: "a.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK"}
  - {path: /srv/m/k, name: a.example, state: absent, _before: "ssh-keygen -q -H -f k; rm k.old"}
  - {path: /srv/m/k, name: a.example, state: absent, _before: "printf '# kept\\n\\nx,a.example ssh-rsa AAAA\\n' >>k", _look: cat k}
  - {name: b.example, key: "b.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK", _task: {become: true, become_user: carol}, _look: "cat ~carol/.ssh/known_hosts; stat -c '%a %U' ~carol/.ssh/known_hosts; rm ~carol/.ssh/known_hosts"}
  - {path: /srv/m/k, name: a.example, state: absent, _task: {become: true, become_user: carol}}
  - {path: /srv/m/k, state: absent, _wrong: true}
  - {path: /srv/m/k, name: a.example, state: absent, _before: "echo '@revoked a.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK' >>k"}
  - {path: /srv/m/k, name: b.example, key: "@cert-authority *.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK"}
