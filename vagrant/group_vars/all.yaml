# The Vagrantfile's BUILD directory when the machines were started, and the files in it that the bundled playbooks use.
build: "{{ lookup('file', inventory_dir ~ '/.vagrant/build') }}"
loom_binary: "{{ build }}/loom"
quorum_binary: "{{ build }}/geth"
quorum_bootnode_binary: "{{ build }}/bootnode"
jubatus_programs: "{{ build }}"
jubatus_clients: [any]
ethereum_client: "{{ build }}/ethereumjs.tar.gz"
cometbft_chain: vagrant-1

# The default application for `swarm`, and the secret from which its passwords are derived.
stack_image: nginx:stable
stack_port: 80
cluster_secret: "{{ lookup('password', inventory_dir ~ '/.vagrant/secret length=40') }}"
