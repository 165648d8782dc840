# Accounts, services, system settings and facts.
- hosts: all
  gather_facts: false
  tasks:
    - name: Gather facts
      setup:
    - name: Gather mount facts
      mount_facts:
    - name: Gather package facts
      package_facts:
    - name: Gather service facts
      service_facts:
    - name: Create a group
      group: {name: makers, gid: 4400}
    - name: Create a user
      user: {name: dora, groups: [makers], shell: /bin/bash}
    - name: Look up the user
      getent: {database: passwd, key: dora}
    - name: Authorize a key
      authorized_key: {user: dora, key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJNpXQLsuSoLFThzU+fEXPhMtXUrKbV/pCnF7QE8WcdI}
    - name: Add a known host
      known_hosts:
        name: git.example.org
        key: git.example.org ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJNpXQLsuSoLFThzU+fEXPhMtXUrKbV/pCnF7QE8WcdI
    - name: Add a sudo rule
      sudoers: {name: dora, user: dora, commands: /bin/true}
    - name: Add a web user
      htpasswd: {path: /etc/htpasswd, name: dora, password: example-password}
    - name: Set a limit
      pam_limits: {domain: dora, limit_type: soft, limit_item: nofile, value: '2048'}
    - name: Change a PAM rule
      pamd: {name: chfn, type: auth, control: sufficient, module_path: pam_rootok.so, new_control: required}
    - name: Add a cron job
      cron: {name: backup, user: dora, special_time: yearly, job: /bin/true}
    - name: Add an encrypted device
      crypttab: {name: home, state: present, backing_device: /dev/example, opts: noauto}
    - name: Register an alternative
      alternatives: {name: tool, link: /usr/local/bin/tool, path: /bin/true}
    - name: Set the host name
      hostname: {name: renamed}
    - name: Set the time zone
      timezone: {name: Europe/Berlin}
    - name: Set a kernel parameter of the host's network namespace
      sysctl: {name: net.ipv4.tcp_syn_retries, value: '4', sysctl_set: true, sysctl_file: /etc/sysctl.d/90-tcp.conf}
    - name: Stop loading a kernel module at boot
      # Test hosts share a kernel, so they must not load or unload modules.
      modprobe: {name: example, state: absent, persistent: absent}
    - name: Start an init script
      sysvinit: {name: sv, state: started, enabled: true}
    - name: Create a unit
      systemd_unit: {name: app, service: {ExecStart: /bin/sleep infinity}, install: {WantedBy: multi-user.target}}
    - name: Stop a service
      service: {name: cron, state: stopped, enabled: false}
    - name: Mask a unit
      systemd: {name: fstrim.service, masked: true}
