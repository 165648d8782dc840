# Modules that each need one small program or server.
- hosts: all
  gather_facts: false
  tasks:
    - name: Add an ACL entry
      acl: {path: /srv/shared, entity: ubuntu, etype: user, permissions: rx, state: present}
    - name: Grant a capability
      capabilities: {path: /usr/local/bin/web, capability: cap_net_bind_service+ep}
    - name: Synchronize a directory
      synchronize: {src: /etc/skel/, dest: /srv/synchronized}
      # The controller may not have rsync.
      delegate_to: '{{ inventory_hostname }}'
    - name: Copy a synchronized file
      copy: {src: /srv/synchronized/.profile, dest: /srv/profile, remote_src: true}
    - name: Create the destination of the next task
      file: {path: /srv/prepared, state: directory}
    - name: Synchronize into a new directory
      synchronize: {src: /etc/skel/, dest: /srv/prepared}
      delegate_to: '{{ inventory_hostname }}'
    - name: Clone a Git repository
      git: {repo: /srv/origin, dest: /srv/clone, version: main}
    - name: Set a Git option
      git_config: {name: core.editor, scope: global, value: vim}
    - name: Check out a Subversion repository
      subversion: {repo: 'file:///root/files/repo/trunk', dest: /srv/checkout}
    - name: Build a target
      make: {chdir: /srv/build, target: built}
    - name: Generate a locale
      locale_gen: {name: en_GB}
    - name: Start a supervised program
      supervisorctl: {name: nap, state: started}
    - name: Enable an Apache module
      apache2_module: {name: rewrite}
    - name: Request a page
      uri: {url: 'http://127.0.0.1/'}
    - name: Disable a backend server
      haproxy: {host: web1, backend: www, state: disabled, socket: /run/haproxy/admin.sock}
