# A CometBFT network on the hosts of the `cometbft` group; see README.md in this directory.
- name: Prepare the nodes
  hosts: cometbft
  become: true
  gather_facts: false
  vars: &vars
    home: /var/lib/cometbft
  tasks:
    - name: Create the user
      user: {name: cometbft, system: true, create_home: false}
    - name: Mount the data disk
      mount: {path: "{{ home }}", src: "{{ cometbft_disk }}", fstype: "{{ cometbft_fstype | default('ext4') }}", state: mounted}
      when: cometbft_disk is defined
    - name: Create the home directory
      file: {path: "{{ home }}", state: directory, owner: cometbft, mode: "0700"}
    - name: Install the release
      binary: {name: cometbft, url: "{{ cometbft_url }}", checksum: "{{ cometbft_checksum }}"}
    - name: Generate the keys
      command: {cmd: "/usr/local/bin/cometbft init --home {{ home }}", creates: "{{ home }}/config/genesis.json"}
      become_user: cometbft
    - name: Restore a validator's key
      copy: {dest: "{{ home }}/config/priv_validator_key.json", content: "{{ cometbft_restored_key }}", owner: cometbft, mode: "0600"}
      when: cometbft_restored_key is defined
      no_log: true
    - name: Agree on the genesis
      genesis: {path: "{{ home }}/config/genesis.json", founders: cometbft, key: pub_key.value, set: {chain_id: "{{ cometbft_chain }}"}}
    - name: Read the node's ID
      command: /usr/local/bin/cometbft show-node-id --home {{ home }}
      register: node_id
      changed_when: false
      check_mode: false
    - name: Open the port for peers
      firewall: {ports: [26656/tcp], sources: "{{ groups.cometbft | map('extract', hostvars, 'private_ip') | list }}"}

- name: Run the nodes
  hosts: cometbft
  become: true
  gather_facts: false
  serial: 1
  vars:
    <<: *vars
    others: "{{ groups.cometbft | reject('eq', inventory_hostname) | map('extract', hostvars) | selectattr('node_id.stdout', 'defined') }}"
    peers: "{% for node in others %}{{ node.node_id.stdout }}@{{ node.private_ip }}:26656{{ '' if loop.last else ',' }}{% endfor %}"
  tasks:
    - name: Run the node
      systemd_unit:
        name: cometbft
        unit: {RequiresMountsFor: "{{ home }}"}
        service:
          User: cometbft
          ExecStart: /usr/local/bin/cometbft start --home {{ home }} --proxy_app kvstore --p2p.persistent_peers={{ peers }}
          Restart: on-failure
        install: {WantedBy: multi-user.target}
        ready_url: http://127.0.0.1:26657/health
