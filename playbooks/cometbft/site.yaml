# A CometBFT network on the hosts of the `cometbft` group; see README.md in this directory.
- name: Prepare the nodes
  hosts: cometbft
  become: true
  gather_facts: false
  vars: &vars
    home: /var/lib/cometbft
    validators: "{{ 'cometbft_validators' if 'cometbft_validators' in groups else 'cometbft' }}"
    must_vote: "{{ groups.cometbft_validators | default([]) }}"
    # What each node has reported, or nothing if it is down.
    nodes: "{{ dict(groups.cometbft | zip(identities.results | map(attribute='stdout', default='{}') | map('from_json'))) }}"
  tasks:
    - name: Install the tools
      package: {name: [curl, nftables]}
    - name: Create the user
      user: {name: cometbft, system: true, create_home: false}
    - name: Mount the data disk
      mount: {path: "{{ home }}", src: "{{ cometbft_disk }}", fstype: "{{ cometbft_fstype | default('ext4') }}", state: mounted}
      when: cometbft_disk is defined
    - name: Create the home directory
      file: {path: "{{ home }}", state: directory, owner: cometbft, mode: "0700"}
    - name: Install the check script
      copy: {src: cometbft-node, dest: /usr/local/bin/cometbft-node, mode: "0755"}
    - name: Look for a release
      stat: {path: /usr/local/bin/cometbft, get_checksum: false}
      register: installed
    # A node that has a release gets the next one in its wave. Otherwise a reboot could start a bad one.
    - name: Install the first release
      binary: &release
        name: cometbft
        url: "{{ cometbft_url | default(omit) }}"
        src: "{{ cometbft_src | default(omit) }}"
        checksum: "{{ cometbft_checksum if cometbft_url is defined else cometbft_checksum | default(omit) }}"
      when: not installed.stat.exists
    - name: Generate the keys
      command: {cmd: "/usr/local/bin/cometbft init --home {{ home }}", creates: "{{ home }}/config/genesis.json"}
      become_user: cometbft
    - name: Agree on the genesis
      genesis:
        path: "{{ home }}/config/genesis.json"
        data: "{{ home }}/data/blockstore.db"
        founders: "{{ validators }}"
        key: pub_key.value
        set: {chain_id: "{{ cometbft_chain }}"}
    - name: Guard the keys
      import_tasks: keys.yaml
    - name: Open the port for peers
      firewall: {ports: [26656/tcp], sources: "{{ groups.cometbft | map('extract', hostvars, 'private_ip') | sort }}"}

- &run
  name: Run the nodes
  hosts: "{{ validators }}"
  become: true
  gather_facts: false
  serial: 1
  vars:
    <<: *vars
    engine_optional: true
    reports: "{{ groups[validators] | sort | map('extract', nodes) | selectattr('key', 'defined') }}"
    # A validator that is down keeps the entry that the others have for it.
    entries: "{{ (reports | map(attribute='known') + reports | map(attribute='own')) | combine }}"
    addresses: "{{ groups[validators] | map('extract', hostvars, 'private_ip') | reject('eq', private_ip) | sort }}"
  tasks:
    - name: Install the release
      binary: *release
    - name: Configure the node
      config_keys:
        path: "{{ home }}/config/config.toml"
        set:
          proxy_app: persistent_kvstore
          p2p.pex: false
          p2p.persistent_peers: "{{ addresses | select('in', entries) | map('extract', entries) | join(',') }}"
    - name: Run the node
      systemd_unit:
        name: cometbft
        # Without its key, the program would make another and reset its signing state.
        unit: {RequiresMountsFor: "{{ home }}", AssertFileNotEmpty: "{{ home }}/config/priv_validator_key.json"}
        argv: [/usr/local/bin/cometbft, start, --home, "{{ home }}"]
        service: {User: cometbft, Restart: on-failure, TimeoutStopSec: 30}
        install: {WantedBy: multi-user.target}
        watch: ["{{ home }}/config/config.toml"]
        ready_command: "/usr/local/bin/cometbft-node ready{{ ' validator' if inventory_hostname in must_vote else '' }}"

- <<: *run
  name: Run the other nodes
  hosts: "cometbft:!{{ validators }}"

- name: Check the chain
  hosts: cometbft
  gather_facts: false
  run_once: true
  tasks:
    - name: Read the first block
      uri: {url: "http://127.0.0.1:26657/block?height=1", use_proxy: false}
      delegate_to: "{{ item }}"
      loop: "{{ groups.cometbft }}"
      register: blocks
      ignore_unreachable: true
      failed_when: false
    - name: Check that all nodes have the same first block
      assert:
        that: hashes | unique | length <= 1
        fail_msg: "The nodes run different chains: {{ dict(answers | map(attribute='item') | zip(hashes)) }}"
        quiet: true
      vars:
        answers: "{{ blocks.results | selectattr('json.result', 'defined') }}"
        hashes: "{{ answers | map(attribute='json.result.block_id.hash') }}"
