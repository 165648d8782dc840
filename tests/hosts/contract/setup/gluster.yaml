# Two GlusterFS servers on one host: the second has its own network namespace and state directories.
- hosts: all
  gather_facts: false
  tasks:
    - name: Start both servers
      shell: |
        set -e
        ip netns add peer
        ip link add peer0 type veth peer name peer1 netns peer
        ip address add 10.99.0.1/24 dev peer0
        ip link set peer0 up
        ip -n peer address add 10.99.0.2/24 dev peer1
        ip -n peer link set peer1 up
        ip -n peer link set lo up
        mkdir -p /var/lib/glusterd /srv/brick
        systemd-run -q -p Type=forking -p NetworkNamespacePath=/run/netns/peer \
          -p TemporaryFileSystem='/var/lib/glusterd /var/log/glusterfs /run' glusterd
        systemctl start glusterd
