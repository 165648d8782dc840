# Four nodes as local directories and processes, without root. The binary is the mock that the README's demo builds.
#   engine apply -i inventory/local.yaml
#   engine apply -i inventory/local.yaml -e loom_state=absent
loom:
  vars:
    ansible_connection: local
    ansible_become: false
    loom_local: true
    loom_target: "{{ inventory_dir }}/../target"
    # The mock is built in the versions 1.0.0 and 1.1.0.
    loom_mock: "{{ 'loom-next' if loom_binary_version | default('') == '1.1.0' else 'loom' }}"
    loom_binary: "{{ lookup('first_found', {'files': [loom_mock], 'paths': [
        loom_target ~ '/x86_64-unknown-linux-gnu/quick', loom_target ~ '/aarch64-unknown-linux-gnu/quick',
        loom_target ~ '/x86_64-unknown-linux-gnu/release', loom_target ~ '/aarch64-unknown-linux-gnu/release'
      ]}) }}"
    # The nodes' directory, and the first port that they use. An outgoing connection can occupy any port from 32768 up.
    loom_root: "{{ lookup('env', 'HOME') }}/.local/share/loom"
    loom_home: "{{ loom_root }}/{{ inventory_hostname }}"
    loom_path: "{{ loom_home }}/loom"
    loom_first_port: 26656
    loom_first_query_port: 9999
    loom_address: 127.0.0.1
    loom_p2p_port: "{{ loom_first_port | int + 10 * loom_number }}"
    loom_rpc_port: "{{ loom_first_port | int + 10 * loom_number + 1 }}"
    loom_proxy_port: "{{ loom_first_port | int + 10 * loom_number + 2 }}"
    loom_query_port: "{{ loom_first_query_port | int + 10 * loom_number }}"
    loom_next_steps: |-
      These nodes are mocks, not a real blockchain. To continue:
        alias engine='cargo run -q --profile quick --bin engine --'
      Kill a node, find it and repair it:
        kill $(cat {{ loom_root | quote }}/loom-2/loom.pid)
        engine drift -i inventory/local.yaml
        engine apply -i inventory/local.yaml
      Upgrade one node at a time:
        engine apply -i inventory/local.yaml -e loom_binary_version=1.1.0
      Stop the nodes and remove everything:
        engine apply -i inventory/local.yaml -e loom_state=absent
  hosts:
    loom-0: {loom_number: 0}
    loom-1: {loom_number: 1}
    loom-2: {loom_number: 2}
    loom-3: {loom_number: 3}
