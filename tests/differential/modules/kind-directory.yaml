# Accounts that only the directory has, managed through a directory login.
kind: directory
cases:
  - {_module: file, path: /srv/m/d, state: directory, owner: Bob, group: Domain Users, mode: "2770"}
  - {_module: copy, content: x, dest: /srv/m/f, owner: cat@corp, group: devs}
  - {_module: file, path: ~bob/.ssh/authorized_keys, state: absent, _look: ls -A /home/corp/bob/.ssh}
  - {_module: lineinfile, path: ~/notes, line: x, create: true, _task: {become_user: cat}, _look: cat /home/corp/cat/notes}
  - {_module: user, name: bob, groups: adm, append: true, _look: getent group adm}
  - {_module: group, name: Domain Users}
