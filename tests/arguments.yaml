# Intentional differences between module arguments and Ansible's documentation, keyed by the line that
# `cargo run -p tests --bin arguments` prints; `*` is a wildcard.

# Written before the module's name or as free-form text, not as an argument.
"* free*form is missing": free-form text follows the module's name
"set_fact key_value is missing": a placeholder for any name
"set_fact cacheable is missing": accepted; set_fact takes any name, so none is listed
"add_host groups is missing": accepted; add_host takes any name, so none is listed
"add_host name is missing": accepted; add_host takes any name, so none is listed
"synchronize _* is missing": set internally by ansible-playbook

# Names that Ansible accepts but does not document.
"assert fail_msg aliases: *": the action has both names
"assert msg is no alias": the action has both names
"command executable is not documented": accepted by both, without effect in command
"shell argv is not documented": one set of arguments for command and shell
"shell expand_argument_vars is not documented": one set of arguments for command and shell
"shell strip_empty_ends is not documented": one set of arguments for command and shell
"fetch mode is not documented": accepted by both, without effect
"copy force aliases: *": the old name is still accepted
"docker_container ignore_image is not documented": older releases had it
"docker_container purge_networks is not documented": older releases had it
"docker_image_build * is not documented": connection arguments, as in the other Docker modules
"docker_stack * is not documented": connection arguments, as in the other Docker modules
"deb822_repository install_python_debian is not documented": newer releases have it
"deb822_repository exclude is not documented": newer releases have it
"deb822_repository include is not documented": newer releases have it
"blockinfile encoding is not documented": newer releases have it
"stat get_selinux_context is not documented": newer releases have it
"reboot *_sec is not documented": accepted by the action
"podman_pod * aliases: *": options shared by containers and pods have the same names
"import_role role is not documented": an alias of name
"include_role role is not documented": an alias of name
"import_role apply is not documented": rejected when the role is imported, with the source location
"dnf use is not documented": an alias of use_backend, from package
"pam_limits * is not documented": file attributes, which Ansible accepts without documenting them
"package * is not documented": passed on to the host's package manager, as the action does
"package name aliases: *": the managers' own aliases
"package name type: *": the managers take lists
"package state *: *": the managers' own choices and default
"service * is not documented": passed on to systemd, as the action does

# Removed from Ansible as of 2.14, but still used in playbooks: accepted with a warning.
"command warn is not documented": without effect
"shell warn is not documented": without effect
"stat get_md5 is not documented": returns md5 as it previously did
"get_url sha256sum is not documented": the older form of checksum

# Required arguments: files and content are resolved before the module runs.
"git dest required: *": not needed if clone is false; Ansible also checks this later
"unarchive src required: *": the controller fills it in
"postgresql_query query required: *": without a query there is nothing to do
"template attr*": one list of names for the controller's own actions
"uri remote_src *": handled by the controller

# Choices. If none are listed, the program on the host rejects an invalid value with its own error message.
"virt_net state choices: *": "`undefined` is documented only in the description"
"apt state choices: *": an alias of present, as in the other package managers
"apt upgrade choices: *": boolean values are listed explicitly
"uri follow_redirects choices: *": boolean values are listed explicitly
"docker_container pull choices: *": boolean values are listed explicitly
"ufw logging choices: *": boolean values are listed explicitly
"htpasswd hash_scheme choices: *": documented only in the description
"openssl_privatekey cipher choices: *": other values are rejected, as the description states
"dnf use_backend *: *": detected on the host
"filesystem fstype choices: *": the module rejects an unknown type
"hostname use choices: *": accepted; detected on the host
"iptables * choices: *": iptables checks it
"mysql_db master_data choices: *": mysqldump checks it
"openssl_* choices: *": accepted; the host's openssl is used
"x509_certificate * choices: *": accepted; the host's openssl is used
"podman_* choices: *": podman checks it
"nmcli * choices: *": nmcli checks it
"cloudflare_dns * choices: *": Cloudflare checks it
"ufw * choices: *": ufw checks it
"yum_repository * choices: *": written to the repository's file, where dnf checks it

# Defaults that are determined at run time, not declared.
"docker_* api_version default: *": queried from the Docker daemon
"docker_* docker_host default: *": the same default, unless DOCKER_HOST is set
"docker_* timeout default: *": the same default, unless DOCKER_TIMEOUT is set
"docker_* tls default: *": the same default, unless DOCKER_TLS is set
"docker_* validate_certs default: *": the same default, unless DOCKER_TLS_VERIFY is set
"docker_login config_path default: *": the same default, unless DOCKER_CONFIG is set
"pacman * default: *": without effect unless given
"podman_container delete_* default: *": without effect unless given
"sefcontext ftype default: *": "`a`, listed under its name in the source code"
"postgresql_* login_db default: *": the database that Ansible connects to if none is given
"user ssh_key_comment default: *": generated from the host name

# Types.
"expect timeout type: *": a negative number means no limit; null is treated as omitted
"git umask type: *": a mode may be a number or a string
"docker_container pull type: *": its choices include boolean values
"capabilities path type: *": engine expands `~`
"mount_facts mount_binary type: *": null is treated as omitted
"podman_container * type: *": passed to podman unchanged
"podman_image path type: *": engine expands `~`
"rabbitmq_* type: *": Ansible accepts only strings
"sudoers sudoers_path type: *": engine expands `~`
"selinux configfile type: *": engine expands `~`
"pacman executable type: *": engine expands `~`
"pam_limits dest type: *": engine expands `~`
"copy content type: *": non-string values are written as JSON
"* type: \"str\", documented \"path\"": "not implemented yet: `~` and variables are expanded only in some of these arguments"

# Not implemented yet.
"podman_* quadlet_* is missing": not implemented yet
"uri unix_socket is missing": not implemented yet
