# dnf on a host with three kernels and pending updates.
kind: dnf
once: dnf -q makecache
before: dnf-restore
look: rpm -qa | sort; grep -rh '^stream=.' /etc/dnf/modules.d
without: [var/lib/rpm, var/lib/dnf, etc/dnf/modules.d]
cases:
  - {<<: &dnf {_module: dnf, use_backend: dnf4}, name: "*", state: latest}
  - {<<: *dnf, name: "*", state: latest, security: true}
  - {<<: *dnf, name: kernel-1, state: absent}
  - {<<: *dnf, name: kernel, state: latest}
  - {<<: *dnf, name: "ssl-*", state: latest, update_only: true}
  - {<<: *dnf, name: [db >= 1, database]}
  - {<<: *dnf, name: db >= 2, state: latest, update_only: true}
  - {<<: *dnf, name: curl, allowerasing: true}
  - {<<: *dnf, name: curl}
  - {<<: *dnf, name: app, disablerepo: "*", enablerepo: "crb,corp"}
  - {<<: *dnf, name: "@node:18", state: latest}
  - {<<: *dnf, name: "@node:18", state: absent, _before: "dnf -qy install @node:18"}
  - {<<: *dnf, name: "@tools", state: latest}
  - {<<: *dnf, name: [/srv/corp/noarch/db-2-1.noarch.rpm], state: latest, disable_gpg_check: true}
