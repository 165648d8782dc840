# A chain built from mount, binary, genesis, firewall and systemd_unit, with no guard of its own. `program` selects Tendermint or Loom.
- hosts: loom
  become: true
  gather_facts: false
  vars: &variables
    home: /var/lib/loom
    commands:
      loom: {init: init, id: nodekey, run: run --persistent-peers}
      tendermint:
        init: --home chaindata init
        id: --home chaindata show_node_id
        run: >-
          --home chaindata node --proxy_app kvstore --p2p.laddr tcp://0.0.0.0:46656 --rpc.laddr tcp://127.0.0.1:46657
          --p2p.persistent_peers
  tasks:
    - mount: {path: "{{ home }}", src: /srv, fstype: none, opts: bind, state: mounted}
    - binary: {name: loom, src: "{{ loom_binary }}"}
    - command: loom {{ commands[program].init }}
      args: {chdir: "{{ home }}", creates: "{{ home }}/chaindata/config/genesis.json"}
    - shell: cat >{{ home }}/chaindata/config/priv_validator{{ '_key' if program == 'tendermint' }}.json
      args: {stdin: "{{ lookup('file', saved_key) | string }}", creates: "{{ home }}/id"}
      when: saved_key is defined
    - shell: loom {{ commands[program].id }} >id
      args: {chdir: "{{ home }}", creates: "{{ home }}/id"}
    - slurp: {path: "{{ home }}/id"}
      register: id
    - set_fact: {peer: "{{ id.content | b64decode | trim }}@{{ private_ip }}:46656"}
    - genesis: {path: "{{ home }}/chaindata/config/genesis.json", data: "{{ home }}/chaindata/data/blockstore.db", state: own}
      register: part
    - genesis:
        path: "{{ home }}/chaindata/config/genesis.json"
        data: "{{ home }}/chaindata/data/blockstore.db"
        parts: "{{ groups['loom'] | map('extract', hostvars) | map(attribute='part', default=none) | list }}"
        key: pub_key.value
        set: {chain_id: test}
    - copy: {dest: "{{ home }}/genesis.json", content: '{"contracts": []}'}
      when: program == 'loom'
    - firewall: {ports: [46656]}

- hosts: loom
  become: true
  gather_facts: false
  serial: 1
  vars: *variables
  tasks:
    - systemd_unit:
        name: loom
        service:
          WorkingDirectory: "{{ home }}"
          Environment: {TM_P2P_ADDR_BOOK_STRICT: "false", TM_CONSENSUS_TIMEOUT_COMMIT: 2s}
          ExecStart: >-
            /usr/local/bin/loom {{ commands[program].run }}
            {{ groups['loom'] | reject('equalto', inventory_hostname) | map('extract', hostvars) | map(attribute='peer', default='')
               | select | join(',') }}
        install: {WantedBy: multi-user.target}
    - wait_for: {port: 46657}
