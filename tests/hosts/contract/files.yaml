# Modules that create, edit and read files.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create a directory
      file: {path: /srv/app, state: directory, mode: '0750'}
    - name: Remove a directory
      file: {path: /srv/old, state: absent}
    - name: Touch a file
      file: {path: /srv/app/stamp, state: touch}
      tags: [not_idempotent]
    - name: Write a file
      copy: {dest: /srv/app/app.conf, content: "size = 1\n", mode: '0640'}
    - name: Link to the file
      file: {src: /srv/app/app.conf, dest: /srv/app.conf, state: link}
    - name: Add a line
      lineinfile: {path: /srv/app/lines, line: size = 2, create: true}
    - name: Add a block
      blockinfile: {path: /srv/app/blocks, block: size = 3, create: true}
    - name: Replace a value
      replace: {path: /srv/replace.conf, regexp: '= 80$', replace: = 8080}
    - name: Set an INI option
      ini_file: {path: /srv/app/app.ini, section: server, option: port, value: '8080'}
    - name: Set a TOML key
      config_keys: {path: /srv/node.toml, set: {p2p.pex: false}}
    - name: Set an XML attribute
      xml: {path: /srv/server.xml, xpath: /server/connector, attribute: port, value: '8080'}
    - name: Concatenate files
      assemble: {src: /srv/parts, dest: /srv/app/all.conf}
    - name: Merge genesis files
      genesis:
        path: /srv/app/genesis.json
        key: address
        set: {chain_id: test}
        parts:
          - {genesis_time: '2024-01-02T00:00:00Z', chain_id: b, validators: [{address: B, power: 10}]}
          - {genesis_time: '2024-01-01T00:00:00Z', chain_id: a, validators: [{address: A, power: 10}]}
    - name: Allocate a file
      filesize: {path: /srv/app/disk, size: 1M}
    - name: Create an archive
      archive: {path: /srv/parts, dest: /srv/app/backup.tgz}
    - name: Extract an archive
      unarchive: {src: /srv/parts.tgz, dest: /srv/app, remote_src: true}
    - name: Download a file
      get_url: {url: 'file:///srv/parts/1.conf', dest: /srv/app/downloaded}
    - name: Install a program
      binary: {path: /usr/local/bin/succeed, src: /bin/true, remote_src: true}
    - name: Create the release directories
      deploy_helper: {path: /srv/shop, release: '1'}
    - name: Create a temporary directory
      tempfile: {state: directory}
      tags: [not_idempotent]
    - name: Inspect the file
      stat: {path: /srv/app/app.conf}
    - name: Read the file
      slurp: {src: /srv/app/app.conf}
    - name: Find files
      find: {paths: /srv/parts}
