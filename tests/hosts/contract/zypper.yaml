# RPM packages and their sources, with zypper. Debian's zypper conflicts with the dnf plugins, so it needs its own host.
- hosts: all
  gather_facts: false
  tasks:
    - name: Install a package and its dependency
      zypper: {name: two}
    - name: Add a repository
      zypper_repository: {name: more, repo: 'file:///srv/more', disable_gpg_check: true}
