# NetworkManager, Open vSwitch, etcd, libvirt and ZFS.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create a connection
      nmcli: {conn_name: lan, type: ethernet, ifname: eth7, ip4: 10.9.0.5/24, autoconnect: false, state: present}
    - name: Create a bridge
      openvswitch_bridge: {bridge: br-int, fail_mode: secure}
    - name: Set an Open vSwitch option
      openvswitch_db: {table: Open_vSwitch, record: ., col: other_config, key: max-idle, value: '50000'}
    - name: Set an etcd key
      etcd3: {key: web/port, value: '80', state: present}
    - name: Define a network
      virt_net: {name: lab, state: present, uri: 'lxc:///system', xml: <network><name>lab</name><bridge name='virbr9'/></network>}
    - name: Define a storage pool
      virt_pool:
        name: images
        state: present
        uri: lxc:///system
        xml: <pool type='dir'><name>images</name><target><path>/srv/images</path></target></pool>
    - name: Define a guest
      virt:
        command: define
        uri: lxc:///system
        xml: <domain type='lxc'><name>guest</name><memory>65536</memory><os><type>exe</type><init>/bin/sh</init></os></domain>
    - name: Create a ZFS file system
      zfs: {name: tank/home, state: present, extra_zfs_properties: {compression: 'on'}}
