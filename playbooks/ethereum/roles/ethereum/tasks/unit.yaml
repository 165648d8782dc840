- name: Run the node under systemd
  systemd_unit:
    name: ethereum
    unit:
      Description: Ethereum node
      Wants: network-online.target
      After: network-online.target
    service:
      User: "{{ ethereum_user }}"
      WorkingDirectory: "{{ ethereum_home }}"
      Environment: PEERS={{ ethereum_home }}/peers
      ExecStart: >-
        /usr/bin/env node --import {{ ethereum_path }}/private-chain.js {{ ethereum_path }}/node_modules/@ethereumjs/client/dist/esm/bin/cli.js
        --gethGenesis {{ ethereum_home }}/genesis.json --dataDir {{ ethereum_home }}/data --sync full --discDns=false --discV4=false --logFile=false
        --port {{ ethereum_p2p_port }} --extIP {{ ethereum_address }} --rpc --rpcAddr {{ ethereum_rpc_address }} --rpcPort {{ ethereum_rpc_port }}
        {{- ' --mine --unlock ' ~ ethereum_home ~ '/account' if ethereum_seals else '' }}
      Restart: always
      RestartSec: 2
    install:
      WantedBy: multi-user.target
    watch:
      - "{{ ethereum_home }}/genesis.json"
      - "{{ ethereum_path }}/private-chain.js"
      - "{{ ethereum_path }}/unpacked"
  register: ethereum_unit
