# Debian packages and their sources.
- hosts: all
  gather_facts: false
  tasks:
    - name: Install a package and its dependency
      apt: {name: two}
    - name: Install a package with the detected package manager
      package: {name: three}
    - name: Hold a package
      dpkg_selections: {name: two, selection: hold}
    - name: Answer a debconf question
      debconf: {name: example, question: example/colour, vtype: string, value: red}
    - name: Divert a file
      dpkg_divert: {path: /etc/issue}
    - name: Divert a file with the DebOps module
      debops.debops.dpkg_divert: {path: /etc/issue.net}
    - name: Trust a key
      apt_key: {file: /root/key.asc}
    - name: Add a one-line source
      apt_repository: {repo: 'deb [trusted=yes] file:/root/more ./', filename: more}
    - name: Add a deb822 source
      deb822_repository: {name: disabled, uris: 'file:/root/disabled', suites: ./, enabled: false}
