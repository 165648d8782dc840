# RPM packages and their sources, with dnf.
- hosts: all
  gather_facts: false
  tasks:
    - name: Install a package and its dependency
      dnf: {name: two}
    - name: Lock a version
      yum_versionlock: {name: three}
    - name: Trust a key
      rpm_key: {key: /root/key.asc}
    - name: Add a repository
      yum_repository: {name: extra, description: Extra, baseurl: 'file:///srv/more', gpgcheck: false, enabled: false}
