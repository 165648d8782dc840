# How modules handle symlinks: at the given path, in a parent directory, dangling, or created by another user.
once: |
  python3 -m venv /srv/venv; svnadmin create /srv/svn; useradd -m -u 4001 ann; echo 'secret of root' >/root/secret; chmod 600 /root/secret; rm -f /etc/cron.d/x; printf '[Install]\n' >/srv/c
before: |
  rm -rf /home/ann/.ssh; mkdir /home/ann/.ssh
  printf 'one\ntwo\n' >f; chown daemon:bin f; chmod 640 f; ln -s f l; ln -s gone dangling
  mkdir -p d deep/er home drop; printf 'in = d\n' >d/g; ln -s d ld; echo top >x; echo deep >deep/x; ln -s deep/er ler; ln -s ../x deep/er/up
  ln -s ../f drop/l; chmod 1777 drop; ln -s ../f home/l; chown -hR carol drop/l home
without: [home/ann, srv, etc/cron.d, etc]
cases:
  # A symlink in a world-writable directory: the kernel follows it only for its owner.
  - {_module: lineinfile, path: /srv/m/drop/l, line: three}
  - {_module: copy, content: "new\n", dest: /srv/m/drop/l}
  - {_module: copy, content: "new\n", dest: /srv/m/drop/l, follow: true}
  - {_module: file, path: /srv/m/drop/l, mode: "0666"}
  - {_module: file, path: /srv/m/drop/l, owner: carol}
  - {_module: replace, path: /srv/m/drop/l, regexp: one, replace: three}
  - {_module: blockinfile, path: /srv/m/drop/l, block: three}
  - {_module: slurp, src: /srv/m/drop/l}
  - {_module: stat, path: /srv/m/drop/l, follow: true}
  - {_module: community.general.ini_file, path: /srv/m/drop/l, section: a, option: b, value: c}
  - {_module: assemble, src: /srv/m/d, dest: /srv/m/drop/l}
  - {_module: template, src: line.j2, dest: /srv/m/drop/l, _task: {vars: {word: hi}}}
  - {_module: copy, src: /srv/m/drop/l, remote_src: true, dest: /srv/m/new}
  # A symlink that carol created in her own directory.
  - {_module: lineinfile, path: /srv/m/home/l, line: three}
  - {_module: copy, content: "new\n", dest: /srv/m/home/l}
  - {_module: file, path: /srv/m/home/l, mode: "0666"}
  - {_module: file, path: /srv/m/home, state: directory, recurse: true, owner: daemon, mode: "u=rwX"}
  - {_module: file, path: /srv/m/home, state: directory, recurse: true, owner: daemon, follow: false}
  - {_module: copy, src: tree/, dest: /srv/m/home, owner: carol, mode: "0600"}
  # A link at the path itself.
  - {_module: lineinfile, path: /srv/m/l, line: three, backup: true, _look: "ls -l | awk '{print $1, $3, $4}' | sort; cat f; ls | wc -l; readlink l"}
  - {_module: lineinfile, path: /srv/m/l, line: three, mode: "0600", owner: bin}
  - {_module: lineinfile, path: /srv/m/l, line: three, validate: "grep -q three %s"}
  - {_module: lineinfile, path: /srv/m/l, line: three, validate: "grep -q four %s"}
  - {_module: lineinfile, path: /srv/m/dangling, line: three}
  - {_module: lineinfile, path: /srv/m/dangling, line: three, create: true}
  - {_module: lineinfile, path: /srv/m/ler/up, line: three}
  - {_module: replace, path: /srv/m/l, regexp: two, replace: three, backup: true, _look: "ls -l | awk '{print $1, $3, $4}' | sort; cat f; readlink l"}
  - {_module: replace, path: /srv/m/l, regexp: two, replace: two, mode: "0600", owner: bin}
  - {_module: replace, path: /srv/m/ler/up, regexp: deep, replace: three}
  - {_module: blockinfile, path: /srv/m/l, block: three, backup: true, _look: "ls -l | awk '{print $1, $3, $4}' | sort; cat f; readlink l"}
  - {_module: blockinfile, path: /srv/m/l, block: three, mode: "0600", validate: "grep -q three %s"}
  - {_module: blockinfile, path: /srv/m/dangling, block: three, create: true}
  - {_module: blockinfile, path: /srv/m/ler/up, block: three}
  - {_module: copy, content: "new\n", dest: /srv/m/l, follow: true, backup: true, _look: "ls -l | awk '{print $1, $3, $4}' | sort; cat f; readlink l"}
  - {_module: copy, content: "new\n", dest: /srv/m/l, backup: true, _look: "ls -l | awk '{print $1, $3, $4}' | sort; cat f l; readlink l"}
  - {_module: copy, content: "new\n", dest: /srv/m/l, mode: "0600", owner: bin}
  - {_module: copy, content: "one\ntwo\n", dest: /srv/m/l, mode: "0600", owner: bin}
  - {_module: copy, content: "new\n", dest: /srv/m/l, follow: true, mode: "0600", owner: bin}
  - {_module: copy, content: "new\n", dest: /srv/m/ler/up, follow: true}
  - {_module: copy, content: "new\n", dest: /srv/m/ld/g, mode: "0600"}
  - {_module: copy, src: lines.txt, dest: /srv/m/ld}
  - {_module: copy, src: /srv/m/deep, remote_src: true, dest: /srv/m/ld}
  - {_module: template, src: line.j2, dest: /srv/m/l, backup: true, _task: {vars: {word: hi}}, _look: "ls -l | awk '{print $1, $3, $4}' | sort; cat f; readlink l"}
  - {_module: template, src: line.j2, dest: /srv/m/l, follow: true, mode: "0600", _task: {vars: {word: hi}}}
  - {_module: template, src: line.j2, dest: /srv/m/ld, _task: {vars: {word: hi}}}
  - {_module: assemble, src: /srv/m/ld, dest: /srv/m/l, mode: "0600"}
  - {_module: assemble, src: /srv/m/ld, dest: /srv/m/l, backup: true, _look: "ls -l | awk '{print $1, $3, $4}' | sort; cat f; readlink l"}
  - {_module: community.general.ini_file, path: /srv/m/ld/g, option: in, value: c, mode: "0600"}
  - {_module: community.general.ini_file, path: /srv/m/lg, option: in, value: c, _before: ln -s d/g lg, backup: true, _look: "ls -l . d | awk '{print $1, $3, $4}' | sort; cat d/g lg; readlink lg"}
  - {_module: community.general.ini_file, path: /srv/m/lg, option: in, value: c, follow: true, mode: "0600", _before: ln -s d/g lg}
  - {_module: community.general.ini_file, path: /srv/m/dangling, option: in, value: c}
  - {_module: file, path: /srv/m/ler/up, mode: "0600"}
  - {_module: file, path: /srv/m/dangling, mode: "0600"}
  - {_module: file, path: /srv/m/dangling, mode: "0600", follow: false}
  - {_module: file, path: /srv/m/l, owner: carol, follow: false}
  - {_module: file, path: /srv/m/l, state: touch, follow: false, owner: carol, _look: "ls -l | awk '{print $1, $3, $4, $9}'"}
  - {_module: file, path: /srv/m/l, state: hard, src: /srv/m/x, force: true}
  - {_module: file, path: /srv/m/hard, state: hard, src: /srv/m/l}
  - {_module: file, path: /srv/m/hard, state: hard, src: /srv/m/l, follow: false}
  - {_module: file, path: /srv/m/dangling, state: directory}
  - {_module: file, path: /srv/m/dangling/sub, state: directory}
  - {_module: file, path: /srv/m/l, state: directory}
  - {_module: file, path: /srv/m/round, state: touch, _before: ln -s round round}
  # An access control list in addition to the mode.
  - {_module: copy, content: "new\n", dest: /srv/m/f, backup: true, _before: "chmod 600 f; setfacl -m u:carol:r f", _look: "getfacl -c f*"}
  - {_module: lineinfile, path: /srv/m/l, line: three, backup: true, _before: "chmod 600 f; setfacl -m u:carol:r f", _look: "getfacl -c f*"}
  - {_module: file, path: /srv/m/f, mode: "0640", _before: "chmod 600 f; setfacl -m u:carol:r f", _look: "getfacl -c f"}
  - {_module: copy, src: /srv/m/f, remote_src: true, dest: /srv/m/x, mode: preserve, _before: "chmod 600 f; setfacl -m u:carol:r f", _look: "getfacl -c x"}
  # Directories that users own, in which they can create anything.
  - {_module: ansible.posix.authorized_key, user: ann, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x", _before: &hers "ln -s /root/secret /home/ann/.ssh/authorized_keys; chown -hR ann /home/ann/.ssh", _look: &ssh "ls -ln /home/ann/.ssh | awk '{print $1, $3, $9, $11}'; cat /home/ann/.ssh/*"}
  - {_module: ansible.posix.authorized_key, user: ann, follow: true, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x", _before: *hers, _look: "cat /root/secret; echo 'secret of root' >/root/secret; chown root /root/secret"}
  - {_module: ansible.posix.authorized_key, user: ann, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x", _before: "mv /home/ann/.ssh /home/ann/real; touch /home/ann/real/authorized_keys; ln -s real /home/ann/.ssh; chown -hR ann /home/ann/.ssh /home/ann/real", _look: "ls -l /home/ann/real/ | awk '{print $1, $3, $9}'; readlink /home/ann/.ssh; rm -r /home/ann/real"}
  - {_module: ansible.posix.authorized_key, user: ann, manage_dir: false, key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPl1yp0KPAYqf2b8a0oTvQ5aLyuE2DQKoIOXNOeMbXYt new@x", _before: "rmdir /home/ann/.ssh; mkdir theirs; ln -s /srv/m/theirs /home/ann/.ssh; chown -h ann /home/ann/.ssh", _look: "ls theirs"}
  - {_module: user, name: ann, generate_ssh_key: true, ssh_key_type: ed25519, _before: "rmdir /home/ann/.ssh; mkdir theirs; ln -s /srv/m/theirs /home/ann/.ssh; chown -h ann /home/ann/.ssh", _look: "ls theirs"}
  - {_module: user, name: ann, home: /srv/m/ld/ann, _look: "getent passwd ann; ls d; usermod -d /home/ann ann"}
  - {_module: known_hosts, path: /home/ann/.ssh/known_hosts, name: b.example, key: "b.example ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBk3IvGQ2OFRcGBGMFEf3MBbUWUXjxA3Gi43fgnLIQOK", _before: "ln -s /srv/m/f /home/ann/.ssh/known_hosts; chown -hR ann /home/ann/.ssh", _look: "cat f; stat -c '%a %U' f; readlink /home/ann/.ssh/known_hosts"}
  # Modules that manage one kind of file.
  - {_module: ansible.posix.acl, path: /srv/m/l, entity: daemon, etype: user, permissions: rw, state: present, _look: getfacl -c f}
  - {_module: ansible.posix.acl, path: /srv/m/l, entity: daemon, etype: user, permissions: rw, state: present, follow: false, _look: getfacl -c f}
  - {_module: ansible.posix.mount, path: /srv/m/t, src: tmpfs, fstype: tmpfs, state: present, fstab: /srv/m/l}
  - {_module: ansible.posix.sysctl, name: net.ipv4.ip_forward, value: "0", sysctl_file: /srv/m/l, reload: false}
  - {_module: community.crypto.openssh_keypair, path: /srv/m/ld/key, type: ed25519, _look: "ls -l d | awk '{print $1, $3, $9}'"}
  - {_module: community.crypto.openssh_keypair, path: /srv/m/dangling, type: ed25519, _look: "ls -l | awk '{print $1, $3, $9, $11}'"}
  - {_module: community.general.archive, path: /srv/m/ld, dest: /srv/m/l, format: tar, _look: "tar tf f; tar tf l; stat -c '%a %U' f l"}
  - {_module: community.general.archive, path: /srv/m/l, format: gz, _look: "zcat l.gz; ls"}
  - {_module: community.general.archive, path: /srv/m/l, format: gz, remove: true, _look: "ls"}
  - {_module: community.general.deploy_helper, path: /srv/m/ld/app, release: "1"}
  - {_module: community.general.deploy_helper, path: /srv/m/app, release: "1", _before: "mkdir app; ln -s ../d app/shared"}
  - {_module: community.general.dpkg_divert, path: /srv/m/l, rename: true, _look: "ls; dpkg-divert --list '/srv/m/*'; dpkg-divert --quiet --no-rename --remove /srv/m/l"}
  - {_module: community.general.git_config, scope: file, file: /srv/m/lc, name: a.one, value: x, _before: "echo '[a]' >c; chmod 600 c; ln -s c lc"}
  - {_module: community.general.git_config, scope: local, repo: /srv/m/lr, name: a.one, value: x, _before: "git init -q r; ln -s r lr", _look: cat r/.git/config}
  - {_module: community.general.pamd, path: /srv/m, name: lp, type: auth, control: required, module_path: pam_env.so, new_control: optional, _before: "printf '#%PAM-1.0\nauth required pam_env.so\n' >p; chmod 600 p; ln -s p lp", _look: "grep -v '^# Updated' p; stat -c '%a %N' p lp"}
  - {_module: community.general.pam_limits, dest: /srv/m/l, domain: carol, limit_type: hard, limit_item: nofile, value: "9"}
  - {_module: community.general.sudoers, sudoers_path: /srv/m/ld, name: carol, user: carol, commands: /bin/true}
  - {_module: community.general.sudoers, sudoers_path: /srv/m, name: l, user: carol, commands: /bin/true}
  - {_module: community.general.crypttab, path: /srv/m/l, name: x, backing_device: /dev/none, state: present}
  - {_module: community.general.capabilities, path: /srv/m/lt, capability: cap_net_raw+ep, state: present, _before: "cp /bin/true t; ln -s t lt", _look: "getcap t lt"}
  - {_module: community.general.xml, path: /srv/m/lx, xpath: /a, value: "2", backup: true, _before: "echo '<a>1</a>' >y; chmod 600 y; ln -s y lx", _look: "cat y; ls -l | awk '{print $1, $3}' | sort; readlink lx"}
  - {_module: community.general.filesize, path: /srv/m/dangling, size: 4B}
  - {_module: cron, cron_file: /etc/cron.d/x, name: a, job: "true", user: root, _before: "rm -f /etc/cron.d/x; ln -s /srv/m/f /etc/cron.d/x", _look: "cat f; stat -c '%a %U' f; rm /etc/cron.d/x"}
  - {_module: git, repo: "file:///srv/m/r", dest: /srv/m/ld/clone, _before: "git init -q r; cd r; git -c user.name=x -c user.email=x commit -q --allow-empty -m x", _look: ls d}
  - {_module: pip, name: none, state: absent, virtualenv: /srv/m/lv, _before: ln -s /srv/venv lv}
  - {_module: subversion, repo: "file:///srv/svn", dest: /srv/m/ld/work, _look: "ls d"}
  - {_module: tempfile, path: /srv/m/ld, _look: "ls d | wc -l"}
  - {_module: wait_for, path: /srv/m/l, timeout: 2}
  - {_module: yum_repository, name: new, description: New, baseurl: "http://x", reposdir: /srv/m/ld, _look: "cat d/new.repo"}
  - {_module: systemd, name: /srv/m/lu.service, enabled: true, _before: "printf '[Service]\nExecStart=true\n[Install]\nWantedBy=multi-user.target\n' >u.service; ln -s u.service lu.service", _look: "systemctl is-enabled lu.service; systemctl disable -q lu.service"}
  - {_module: command, cmd: pwd, chdir: /srv/m/ld}
  - {_module: unarchive, src: /srv/m/a.tar, remote_src: true, dest: /srv/m/out, owner: daemon, _before: "mkdir out theirs; echo x >h; tar cf a.tar h; ln -s ../theirs/h out/h; echo mine >theirs/h"}
