# Four nodes as local directories and processes, without root. The binary is the mock that the README's demo builds.
#   engine apply -i inventory/local.yaml
#   engine apply -i inventory/local.yaml -e loom_state=absent
loom:
  vars:
    ansible_connection: local
    ansible_become: false
    loom_local: true
    loom_target: "{{ inventory_dir }}/../target"
    loom_binary: "{{ lookup('first_found', [
        loom_target ~ '/x86_64-unknown-linux-gnu/release/loom', loom_target ~ '/aarch64-unknown-linux-gnu/release/loom',
        loom_target ~ '/x86_64-unknown-linux-gnu/quick/loom', loom_target ~ '/aarch64-unknown-linux-gnu/quick/loom'
      ]) }}"
    # The nodes' directory, and the first port that they use.
    loom_root: "{{ lookup('env', 'HOME') }}/.local/share/loom"
    loom_home: "{{ loom_root }}/{{ inventory_hostname }}"
    loom_path: "{{ loom_home }}/loom"
    loom_first_port: 46656
    loom_first_query_port: 9999
    loom_address: 127.0.0.1
    loom_p2p_port: "{{ loom_first_port | int + 10 * loom_number }}"
    loom_rpc_port: "{{ loom_first_port | int + 10 * loom_number + 1 }}"
    loom_proxy_port: "{{ loom_first_port | int + 10 * loom_number + 2 }}"
    loom_query_port: "{{ loom_first_query_port | int + 10 * loom_number }}"
  hosts:
    loom-0: {loom_number: 0}
    loom-1: {loom_number: 1}
    loom-2: {loom_number: 2}
    loom-3: {loom_number: 3}
