# Modules run as a non-root user: resources that root owns stay unchanged, and those that carol owns may change.
once: |
  mkdir -p /etc/init.d; printf '#!/bin/sh\ncase $1 in start) touch /run/sv;; stop) rm /run/sv;; status) [ -e /run/sv ];; esac\n' >/etc/init.d/sv; chmod 755 /etc/init.d/sv; rpm --initdb
  cd /root/files; rm -rf tree; mkdir -p tree/a; echo one >tree/a/1; tar cf /srv/a.tar -C tree a; svnadmin create /srv/svn; chmod -R a+rwX /srv/svn; cp key.asc /srv/key.asc
before: |
  printf '[a]\none = 1\n' >f; mkdir own; cp f own/f; printf '<a><b>1</b></a>\n' >own/x; cp own/x x; git init -q own/repo; git init -q repo
  printf '#%%PAM-1.0\nauth required pam_env.so\n' >p; cp p own/p; truncate -s 20M own/disk disk; chown -R carol: own; rm -rf /home/carol/.ssh/known_hosts /home/carol/.gitconfig
look: |
  find . -name .git -prune -o -printf '%P %y %m %u:%g %l\n' | sort; find . -name .git -prune -o -type f -size -1M -exec sha1sum {} + | sort -k2
without: [home/carol, srv, var/lib/rpm, var/cache, var/tmp]
task: {become: true, become_user: carol}
cases:
  - {_module: ansible.posix.acl, path: /srv/m/f, entity: daemon, etype: user, permissions: rw, state: present, _look: getfacl f}
  - {_module: ansible.posix.acl, path: /srv/m/own/f, entity: daemon, etype: user, permissions: rw, state: present, _look: getfacl own/f}
  - {_module: ansible.posix.authorized_key, user: root, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x"}
  - {_module: ansible.posix.authorized_key, user: carol, path: /srv/m/own/keys, manage_dir: false, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x"}
  - {_module: ansible.posix.mount, path: /srv/m/t, src: tmpfs, fstype: tmpfs, state: mounted}
  - {_module: ansible.posix.mount, path: /srv/m/t, src: tmpfs, fstype: tmpfs, state: present, fstab: /srv/m/own/fstab}
  - {_module: ansible.posix.sysctl, name: net.ipv4.ip_forward, value: "1", sysctl_file: /srv/m/f, sysctl_set: true}
  - {_module: ansible.posix.sysctl, name: net.ipv4.ip_forward, value: "1", sysctl_file: /srv/m/own/c, reload: false}
  - {_module: ansible.posix.firewalld, port: 8080/tcp, permanent: true, state: enabled}
  - {_module: apt_key, file: /srv/key.asc}
  - {_module: rpm_key, key: /srv/key.asc}
  - {_module: community.crypto.openssh_keypair, path: /srv/m/own/key, type: ed25519, _look: "ls -l own | awk '{print $1, $3, $9}'"}
  - {_module: community.crypto.openssh_keypair, path: /srv/m/key, type: ed25519}
  - {_module: community.general.alternatives, name: sv, path: /etc/init.d/sv, link: /usr/bin/sv, priority: 5}
  - {_module: community.general.archive, path: /srv/m/f, dest: /srv/m/own/f.tar, format: tar, _look: "tar tf own/f.tar; ls -l own | awk '{print $1, $3, $9}'"}
  - {_module: community.general.archive, path: /srv/m/f, dest: /srv/m/f.tar, format: tar}
  - {_module: community.general.archive, path: /srv/m/own/f, remove: true, _look: "ls own"}
  - {_module: community.general.deploy_helper, path: /srv/m/own/app, release: "1"}
  - {_module: community.general.deploy_helper, path: /srv/m/app, release: "1"}
  - {_module: community.general.dpkg_divert, path: /srv/m/own/f}
  - {_module: community.general.filesize, path: /srv/m/own/f, size: 4B, force: true}
  - {_module: community.general.filesize, path: /srv/m/f, size: 4B, force: true}
  - {_module: community.general.filesystem, dev: /srv/m/own/disk, fstype: ext4, _look: blkid -o value -s TYPE own/disk}
  - {_module: community.general.filesystem, dev: /srv/m/disk, fstype: ext4, _look: blkid -o value -s TYPE disk}
  - {_module: community.general.git_config, scope: global, name: user.name, value: x, _look: "cat ~carol/.gitconfig; stat -c '%a %U' ~carol/.gitconfig"}
  - {_module: community.general.git_config, scope: file, file: /srv/m/f, name: a.one, value: x}
  - {_module: community.general.git_config, scope: file, file: /srv/m/own/f, name: a.one, value: x}
  - {_module: community.general.git_config, scope: system, name: user.name, value: x}
  - {_module: community.general.ini_file, path: /srv/m/f, section: a, option: one, value: "2"}
  - {_module: community.general.ini_file, path: /srv/m/own/f, section: a, option: one, value: "2"}
  - {_module: community.general.ini_file, path: /srv/m/own/f, section: a, option: one, value: "2", _before: "chown root own/f; chmod 666 own/f"}
  - {_module: community.general.ini_file, path: /srv/m/f, section: a, option: one, value: "2", _before: "chmod 666 f"}
  - {_module: community.general.modprobe, name: no_such_module}
  - {_module: community.general.pamd, path: /srv/m, name: p, type: auth, control: required, module_path: pam_env.so, new_control: optional, _look: grep -v '^# Updated' p}
  - {_module: community.general.pamd, path: /srv/m/own, name: p, type: auth, control: required, module_path: pam_env.so, new_control: optional, _look: "grep -v '^# Updated' own/p; stat -c '%a %U' own/p"}
  - {_module: community.general.timezone, name: Europe/Berlin, _look: readlink /etc/localtime}
  - {_module: community.general.ufw, rule: allow, port: "80", proto: tcp}
  - {_module: community.general.xml, path: /srv/m/x, xpath: /a/b, value: "2"}
  - {_module: community.general.xml, path: /srv/m/own/x, xpath: /a/b, value: "2"}
  - {_module: dnf, name: one}
  - {_module: package, name: cron, state: absent}
  - {_module: expect, command: id -un, responses: {x: y}}
  - {_module: package_facts, _look: "true"}
  # Ansible's `timezone` has started these services, and they run for a while afterwards.
  - {_module: service_facts, _before: systemctl stop systemd-timedated polkit, _look: "true"}
  - {_module: mount_facts, _look: "true"}
  - {_module: setup, gather_subset: ["!all", "!min", user], _look: "true"}
  - {_module: ping, data: x}
  - {_module: pip, name: none, virtualenv: /srv/m/venv, extra_args: --no-index}
  - {_module: shell, cmd: "id -un; pwd; umask; echo $HOME; touch /srv/m/new", _task: {become: true, become_user: carol}}
  - {_module: shell, cmd: "touch new", chdir: /srv/m/own}
  - {_module: command, cmd: "touch new", chdir: /root}
  - {_module: subversion, repo: "file:///srv/svn", dest: /srv/m/own/work, _look: "stat -c '%a %U' own/work"}
  - {_module: subversion, repo: "file:///srv/svn", dest: /srv/m/work}
  - {_module: sysvinit, name: sv, state: started}
  - {_module: sysvinit, name: sv, enabled: true}
  - {_module: wait_for, path: /root/.bashrc, timeout: 1, sleep: 1}
  - {_module: wait_for, path: /srv/m/f, search_regex: one, timeout: 2}
  # Files that carol owns, and files that only appear to be hers.
  - {_module: lineinfile, path: /srv/m/own/f, line: three, _before: "chown root own/f; chmod 644 own/f"}
  - {_module: lineinfile, path: /srv/m/own/f, line: three, backup: true, _before: "chown carol:daemon own/f; chmod 664 own/f", _look: "ls -l own | awk '{print $1, $3, $4}' | sort; cat own/f"}
  - {_module: lineinfile, path: /srv/m/f, line: three, _before: "chmod 666 f"}
  - {_module: lineinfile, path: /srv/m/f, line: three, unsafe_writes: true, _before: "chmod 666 f"}
  - {_module: copy, content: "new\n", dest: /srv/m/own/f, owner: root}
  - {_module: copy, content: "new\n", dest: /srv/m/own/f, mode: "4755"}
  - {_module: copy, content: "new\n", dest: /srv/m/own/l, follow: true, _before: ln -s ../f own/l}
  - {_module: copy, src: /etc/shadow, remote_src: true, dest: /srv/m/own/f}
  - {_module: file, path: /srv/m/own, state: directory, recurse: true, mode: "u=rwX,go=", _before: "chown root own/f"}
  - {_module: file, path: /srv/m/own/repo, state: absent, _before: "mkdir own/repo/r; touch own/repo/r/f; chown root own/repo/r"}
  - {_module: file, path: /srv/m/own/f, group: daemon}
  - {_module: unarchive, src: /srv/a.tar, remote_src: true, dest: /srv/m/own}
  - {_module: unarchive, src: /srv/a.tar, remote_src: true, dest: /srv/m}
  - {_module: assemble, src: /srv/m/own, dest: /srv/m/own/out, regexp: "^f$"}
  - {_module: template, src: line.j2, dest: /srv/m/own/f, mode: "0600", backup: true, _task: {become: true, become_user: carol, vars: {word: hi}}, _look: "ls -l own | awk '{print $1, $3, $4}' | sort; cat own/f"}
  - {_module: community.general.sudoers, sudoers_path: /srv/m, name: new, user: carol, commands: /bin/true}
  - {_module: community.general.sudoers, sudoers_path: /srv/m/own, name: new, user: carol, commands: /bin/true}
  - {_module: community.general.pam_limits, dest: /srv/m/f, domain: carol, limit_type: hard, limit_item: nofile, value: "9"}
  - {_module: community.general.pam_limits, dest: /srv/m/own/f, domain: carol, limit_type: hard, limit_item: nofile, value: "9"}
  - {_module: community.general.crypttab, path: /srv/m/f, name: x, backing_device: /dev/none, state: present}
  - {_module: community.general.crypttab, path: /srv/m/own/f, name: x, backing_device: /dev/none, state: present}
  - {_module: community.general.capabilities, path: /srv/m/own/f, capability: cap_net_raw+ep, state: present}
