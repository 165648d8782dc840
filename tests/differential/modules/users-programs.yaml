# Modules that run programs on the host, as another user and through symlinks.
packages: [podman, busybox-static, network-manager, rsync, lvm2, parted, locales, haproxy, flatpak, python3-requests, rabbitmq-server, make, python3-passlib]
once: |
  for name in composer npm gem; do printf '#!/bin/sh\ncase " $* " in *version*) echo 3.3.5;; *json*|*list*) echo "{}";; *) pwd; id -un >>/srv/said;; esac\n' >/usr/local/bin/$name; chmod 755 /usr/local/bin/$name; done
  touch /srv/said; chmod 666 /srv/said; systemctl start rabbitmq-server; rabbitmqctl await_startup; systemctl start supervisor; systemctl restart haproxy
before: |
  mkdir own app d; printf 'all:\n\tid -un >made\n' >own/Makefile; cp own/Makefile .; cp own/Makefile d; echo '{}' >app/composer.json; truncate -s 20M own/disk; chown -R carol own; ln -s d ld; echo x >f; chmod 640 f; chown daemon f; ln -s f l; ln -s app lapp
  ln -sf admin.sock /run/haproxy/link.sock; : >/srv/said; rm -rf ~carol/.config/containers
look: |
  find . -printf '%P %y %m %u:%g %l\n' | sort; cat /srv/said
without: [var/lib, var/log, run, etc, srv, home/carol, var/cache, var/tmp, tmp, root]
task: {become: true, become_user: carol}
cases:
  - {_module: async_status, jid: "123456.7890"}
  - {_module: script, _raw: "tell.sh one two"}
  - {_module: make, chdir: /srv/m/own}
  - {_module: make, chdir: /srv/m}
  - {_module: make, chdir: /srv/m/ld, _task: {}}
  - {_module: community.general.composer, working_dir: /srv/m/lapp, _task: {}}
  - {_module: community.general.npm, path: /srv/m/lapp, _task: {}}
  - {_module: community.general.composer, working_dir: /srv/m/own}
  - {_module: community.general.npm, path: /srv/m/own}
  - {_module: community.general.gem, name: rake, state: latest}
  - {_module: community.general.supervisorctl, name: none, state: started}
  - {_module: community.general.htpasswd, path: /srv/m/own/users, name: ann, password: pw, _look: "stat -c '%a %U' own/users; cut -d: -f1 own/users"}
  - {_module: community.general.htpasswd, path: /srv/m/users, name: ann, password: pw}
  - {_module: community.general.htpasswd, path: /srv/m/l, name: ann, password: pw, _task: {}, _look: "stat -c '%N %a %U' f l; cut -d: -f1 f"}
  - {_module: community.general.lvg, vg: data, pvs: /srv/m/own/disk}
  - {_module: community.general.parted, device: /srv/m/own/disk, number: 1, state: present}
  - {_module: community.general.locale_gen, name: en_GB.UTF-8}
  - {_module: community.general.haproxy, state: disabled, host: web1, socket: /run/haproxy/admin.sock}
  - {_module: community.general.haproxy, state: disabled, host: web1, socket: /run/haproxy/link.sock, _task: {}}
  - {_module: community.general.flatpak, name: org.example.App}
  - {_module: community.general.flatpak_remote, name: own, flatpakrepo_url: /srv/none.flatpakrepo}
  - {_module: community.general.nmcli, conn_name: x, type: ethernet, ifname: eth7, state: present}
  - {_module: community.rabbitmq.rabbitmq_vhost, name: shop}
  - {_module: community.rabbitmq.rabbitmq_user, user: ann, password: pw}
  - {_module: community.rabbitmq.rabbitmq_policy, name: all, pattern: ".*", tags: {ha-mode: all}}
  - {_module: community.rabbitmq.rabbitmq_plugin, names: rabbitmq_shovel}
  - {_module: containers.podman.podman_container_info, name: web}
  - {_module: containers.podman.podman_image_info, name: "app:1"}
  - {_module: containers.podman.podman_pod, name: x, state: absent}
  - {_module: containers.podman.podman_container, name: web, state: absent}
  - {_module: containers.podman.podman_image, name: "app:1", state: absent}
  - {_module: ansible.posix.synchronize, src: /srv/m/d/, dest: /srv/m/own/copy, _task: {delegate_to: target, become: true, become_user: carol}}
  - {_module: wait_for_connection, timeout: 9}
