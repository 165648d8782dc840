# A login with umask 077, noexec mounts and a sudo that needs a terminal.
kind: hardened
cases:
  - {_module: file, path: /srv/m/a/b, state: directory}
  - {_module: copy, content: x, dest: /srv/m/f}
  - {_module: lineinfile, path: /srv/m/f, line: new, _before: echo old >f; chmod 664 f}
  - {_module: copy, content: x, dest: /home/ubuntu/f, _task: {become: false}}
  - {_module: file, path: /home/carol/d, state: directory, _task: {become_user: carol}}
