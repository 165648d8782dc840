# Every supported version has the --rpc options, whereas --http appeared in 21.4.
- name: Run the node under systemd
  systemd_unit:
    name: quorum
    unit:
      Description: Quorum node
      Wants: network-online.target
      After: network-online.target
      # geth would create a missing key or chain, and use it with the old Raft log.
      AssertPathExists: ["{{ quorum_data }}/nodekey", "{{ quorum_data }}/geth/chaindata"]
    service:
      User: "{{ quorum_user }}"
      WorkingDirectory: "{{ quorum_home }}"
      Environment: PRIVATE_CONFIG={{ quorum_private_config }}
      ExecStart: >-
        {{ quorum_path }} --datadir {{ quorum_data }} --nodiscover --networkid {{ quorum_network_id }} --syncmode full
        --raft --raftport {{ quorum_raft_port }} --raftblocktime {{ quorum_block_time }} --port {{ quorum_p2p_port }}
        --rpc --rpcaddr {{ quorum_rpc_address }} --rpcport {{ quorum_rpc_port }} --rpcapi admin,eth,net,raft
        {{- ' --raftjoinexisting ' ~ (quorum_raft_id.content | b64decode | trim) if quorum_joins or quorum_joined.stat.exists else '' }}
        {{- quorum_quoted_options }}
      Restart: always
      RestartSec: 2
    install:
      WantedBy: multi-user.target
    watch:
      - "{{ quorum_data }}/static-nodes.json"
      - "{{ quorum_data }}/nodekey"
  register: quorum_unit
