# Arguments of modules that no test gives them, as `cargo run -p tests --bin tried` lists them, with the reason.

"dnf install_repoquery": accepted without effect, as with Ansible
"homebrew force_formula": accepted without effect; names always mean formulae
"deb822_repository install_python_debian": accepted without effect; nothing here needs Python
"user authorization": only Solaris has it
"user hidden": only macOS has it
"user login_class": only the BSDs have it
"user profile": only Solaris has it
"user role": only Solaris has it
"package *": handed on to the module of the host's package manager
"raw *": "`engine check` tells that `raw` does not heed `creates` and `removes`"
"shell expand_argument_vars": only `command` has it; both share one list
"stat get_selinux_context": accepted without effect; contexts are not looked up

# Accepted without effect.
"openssh_keypair backend": accepted without effect; the host's programs make keys
"k8s_cluster_info invalidate_cache": accepted without effect; nothing is cached
"mysql_user salt": refused with a hint, as `plugin_hash_string` does the same
"acl use_nfsv4_acls": no test host has a file system with lists of NFSv4

# What other modules hand to the same code is tried there.
"k8s* client_key": the servers of the tests speak HTTP
"k8s_info field_selectors": handed to the API server beside label_selectors, which are tried
"etcd3 ca_cert": the servers of the tests speak HTTP
"etcd3 timeout": the servers of the tests answer at once
"mongodb_user ssl_*": the servers of the tests take no certificates
"znode auth_*": the ensembles of the tests let anybody in
"dpkg_divert package": the debops collection has a module of the same name, with other words for the same

# What test hosts cannot have.
"lvol resizefs": needs a device mapper
"virt* *": no machine can run in a test host; what virsh prints is read in tests
"x509_certificate acme_*": needs an authority that speaks ACME
"ec2_metadata_facts metadata_token_ttl_seconds": needs the service of a cloud
"mysql_replication primary_auto_position": MariaDB, which the tests have, does without

# As another user than root.
"add_host as another user": acts on the controller only
"assert as another user": acts on the controller only
"debug as another user": acts on the controller only
"fail as another user": acts on the controller only
"group_by as another user": acts on the controller only
"import_* as another user": acts on the controller only
"include* as another user": acts on the controller only
"meta as another user": acts on the controller only
"pause as another user": acts on the controller only
"set_* as another user": acts on the controller only
"cloudflare_dns as another user": only speaks to a server
"consul_kv as another user": only speaks to a server
"docker_compose_v2 as another user": only runs the Docker CLI
"ec2_metadata_facts as another user": only speaks to a server
"etcd3 as another user": only speaks to a server
"helm* as another user": only speaks to a server
"k8s* as another user": only speaks to a server
"mongodb_user as another user": only speaks to a server
"znode as another user": only speaks to a server
"apache2_module as another user": its program refuses everyone but root
"apk as another user": its program refuses everyone but root
"gluster_* as another user": its program refuses everyone but root
"lvol as another user": its program refuses everyone but root
"openvswitch_* as another user": its program refuses everyone but root
"pacman as another user": its program refuses everyone but root
"homebrew* as another user": there is no Homebrew here, only what stands in for it
"launchd as another user": only macOS has its program
"osx_defaults as another user": only macOS has its program
"rhsm_repository as another user": its program refuses everyone but root
"se* as another user": SELinux refuses everyone but root
"snap as another user": its program refuses everyone but root
"yum_versionlock as another user": its program refuses everyone but root
"zfs as another user": its program refuses everyone but root
"zypper* as another user": its program refuses everyone but root
"binary as another user": there is no original to compare it with
"firewall as another user": there is no original to compare it with
"foreign as another user": there is no original to compare it with
"genesis as another user": there is no original to compare it with
"systemd_unit as another user": there is no original to compare it with

# Over a link.
"apt_key over a link": its keys are read only, and the keyring is apt's
"docker_compose_v2 over a link": its files are read only
"gem over a link": the folders that gems go into are the program's to write
"k8s over a link": its files are read only
"mongodb_user over a link": its file is looked for, neither read nor written
"podman_* over a link": its files are read or written by podman
"supervisorctl over a link": its files are read only
