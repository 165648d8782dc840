# Untested module arguments, as listed by `cargo run -p tests --bin tried`, each with a reason.

"dnf install_repoquery": accepted without effect, as with Ansible
"homebrew force_formula": accepted without effect; names always mean formulae
"deb822_repository install_python_debian": accepted without effect; engine does not need Python
"user authorization": only Solaris has it
"user hidden": only macOS has it
"user login_class": only the BSDs have it
"user profile": only Solaris has it
"user role": only Solaris has it
"package *": passed to the module for the host's package manager
"raw *": "`engine check` reports that `raw` ignores `creates` and `removes`"
"shell expand_argument_vars": only `command` has it; both share one list
"stat get_selinux_context": only the SELinux guest has contexts

# Accepted without effect.
"openssh_keypair backend": accepted without effect; programs on the host generate the keys
"k8s_cluster_info invalidate_cache": accepted without effect; nothing is cached
"mysql_user salt": rejected with a hint, as `plugin_hash_string` does the same
"acl use_nfsv4_acls": no test host has a file system with NFSv4 ACLs

# Arguments that other modules pass to the same code are tested through those modules.
"k8s* client_key": the test servers use plain HTTP
"k8s_info field_selectors": passed to the API server together with label_selectors, which is tested
"etcd3 ca_cert": the test servers use plain HTTP
"etcd3 timeout": the test servers respond immediately
"mongodb_user ssl_*": the test servers do not accept certificates
"znode auth_*": the test ensembles require no authentication
"dpkg_divert package": the debops collection has a module of the same name, which names the same arguments differently

# Features that test hosts cannot provide.
"lvol resizefs": needs a device mapper
"virt* *": test hosts cannot run virtual machines; parsing of virsh output is tested
"x509_certificate acme_*": needs an ACME certificate authority
"ec2_metadata_facts metadata_token_ttl_seconds": needs a cloud metadata service
"mysql_replication primary_auto_position": the tests use MariaDB, which does not have this option

# As a non-root user.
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
"cloudflare_dns as another user": only sends requests to a server
"consul_kv as another user": only sends requests to a server
"docker_compose_v2 as another user": only runs the Docker CLI
"ec2_metadata_facts as another user": only sends requests to a server
"etcd3 as another user": only sends requests to a server
"helm* as another user": only sends requests to a server
"k8s* as another user": only sends requests to a server
"mongodb_user as another user": only sends requests to a server
"znode as another user": only sends requests to a server
"apache2_module as another user": its program requires root
"apk as another user": its program requires root
"gluster_* as another user": its program requires root
"lvol as another user": its program requires root
"openvswitch_* as another user": its program requires root
"pacman as another user": its program requires root
"homebrew* as another user": the tests have only a mock of Homebrew
"launchd as another user": only macOS has its program
"osx_defaults as another user": only macOS has its program
"rhsm_repository as another user": its program requires root
"se* as another user": SELinux management requires root
"snap as another user": its program requires root
"yum_versionlock as another user": its program requires root
"zfs as another user": its program requires root
"zypper* as another user": its program requires root
"binary as another user": there is no Ansible module to compare it with
"firewall as another user": there is no Ansible module to compare it with
"foreign as another user": there is no Ansible module to compare it with
"config_keys as another user": there is no Ansible module to compare it with
"genesis as another user": there is no Ansible module to compare it with
"systemd_unit as another user": there is no Ansible module to compare it with

# Through a symlink.
"apt_key over a link": its keys are only read, and the keyring belongs to apt
"docker_compose_v2 over a link": its files are only read
"gem over a link": gem itself writes to the installation directories
"k8s over a link": its files are only read
"mongodb_user over a link": its file is only checked for existence, not read or written
"podman_* over a link": its files are read or written by podman
"supervisorctl over a link": its files are only read
