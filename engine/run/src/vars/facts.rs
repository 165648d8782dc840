//! Decides which facts become variables. A host describes itself, but it must not control where or
//! as which user tasks run, or override the engine's own variables.

use super::magic;
use language::diagnostic::Diagnostic;
use playbook::FUNCTIONS;
use transport::container;

/// Variables that control connections and module execution, in addition to those with a prefix in
/// [`PLUGIN_OPTION_PREFIXES`].
const CONNECTION_VARIABLES: &[&str] = &[
    "ansible_admin_users",
    "ansible_async_dir",
    "ansible_become",
    "ansible_common_remote_group",
    "ansible_connection",
    "ansible_executable",
    "ansible_facts_modules",
    "ansible_host",
    "ansible_host_key_checking",
    "ansible_interpreter_python_fallback",
    "ansible_module_compression",
    "ansible_network_os",
    "ansible_package_use",
    "ansible_password",
    "ansible_pipelining",
    "ansible_port",
    "ansible_python_module_rlimit_nofile",
    "ansible_remote_tmp",
    "ansible_system_tmpdirs",
    "ansible_timeout",
    "ansible_user",
    "engine_allow_lockout",
    "engine_host_aliases",
    "engine_inventory_aliases",
    "engine_out_of_service",
    "engine_site",
];

/// The prefixes, after `ansible_`, of the options of connection, shell and become plugins, and of
/// lookups that send credentials to a server.
const PLUGIN_OPTION_PREFIXES: &[&str] = &[
    "connection_",
    "control_path",
    "httpapi_",
    "libssh_",
    "netconf_",
    "network_cli_",
    "paramiko_",
    "private_key",
    "psrp_",
    "scp_",
    "sftp_",
    "ssh_",
    "sshpass_",
    "winrm_",
    "shell_",
    "become_",
    "local_become_",
    "doas_",
    "dzdo_",
    "ksu_",
    "machinectl_",
    "pbrun_",
    "pfexec_",
    "pmrun_",
    "run0_",
    "runas_",
    "sesu_",
    "su_",
    "sudo_",
    "sudosu_",
    "hashi_vault_",
    "lookup_url_",
];

/// The options of secret lookups whose variables do not start with `ansible_`. They select a secret
/// store, or a program to run on the controller.
const LOOKUP_OPTION_PREFIXES: [&str; 9] = [
    "passwordstore",
    "sops_age_",
    "sops_aws_",
    "sops_binary",
    "sops_config_path",
    "sops_enable_local_keyservice",
    "sops_gcp_",
    "sops_keyservice",
    "sops_session_token",
];

/// Settings that every task reads as variables. If a fact could set them, no task could be sent
/// before the facts have arrived.
const SETTING_VARIABLES: [&str; 1] = ["ansible_inject_invocation"];

/// Variables that the engine sets for individual tasks, in addition to those that always exist.
const TASK_VARIABLES: [&str; 7] = [
    "ansible_delegated_vars",
    "ansible_failed_result",
    "ansible_failed_task",
    "ansible_index_var",
    "ansible_loop",
    "ansible_loop_var",
    "ansible_managed",
];

/// The facts from `facts.d`. They keep their prefix in `ansible_facts`, and are a variable even with
/// `inject_facts_as_vars = False`.
pub(super) const LOCAL_FACTS: &str = "ansible_local";

/// Returns a fact's key in `ansible_facts`, if that differs from its name.
pub(super) fn short_name(name: &str) -> Option<&str> {
    name.strip_prefix("ansible_").filter(|_| name != LOCAL_FACTS)
}

/// Returns true if a variable controls the connection to a host or what runs on it. Only the user
/// may set it.
pub(crate) fn is_connection_variable(name: &str) -> bool {
    // These are the host's public keys, which `setup` reports.
    if name.starts_with("ansible_ssh_host_key_") && name != "ansible_ssh_host_key_checking" {
        return false;
    }
    if CONNECTION_VARIABLES.contains(&name)
        || LOOKUP_OPTION_PREFIXES.iter().any(|start| name.starts_with(start))
    {
        return true;
    }
    let Some(short_name) = name.strip_prefix("ansible_") else { return false };
    // Container network interfaces have similar names, such as `ansible_docker_gwbridge`.
    let is_container_option = || {
        short_name.split_once('_').is_some_and(|(kind, option)| {
            container::KINDS.contains(&kind) && container::OPTIONS.contains(&option)
        })
    };
    short_name.ends_with("_interpreter")
        || PLUGIN_OPTION_PREFIXES.iter().any(|start| short_name.starts_with(start))
        || is_container_option()
}

/// Returns true if a fact with this name becomes a variable.
pub(super) fn becomes_variable(name: &str) -> bool {
    !is_connection_variable(name)
        && ![magic::NAMES, &TASK_VARIABLES, &SETTING_VARIABLES, FUNCTIONS]
            .iter()
            .any(|names| names.contains(&name))
}

/// Returns the warning that a host's fact has a restricted name and does not become a variable.
pub(super) fn restricted_fact_warning(name: &str, host: &str) -> Diagnostic {
    let reason = if is_connection_variable(name) {
        "facts may not change connection settings"
    } else {
        "the name is reserved for internal use"
    };
    let warning = Diagnostic::input(format!(
        "the fact `{name}` of host `{host}` is not available as a variable: {reason}"
    ));
    warning.with_ansible_message(format!("Removed restricted key from module data: {name}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use transport::container::{ContainerConnection, ContainerVariables};

    #[test]
    fn facts_cannot_set_connection_variables() {
        let connection_names = "connection host ssh_host user ssh_user port password ssh_pass private_key_file ssh_common_args ssh_executable become \
                   become_exe become_password sudo_pass python_interpreter host_key_checking ssh_host_key_checking timeout remote_tmp \
                   sftp_extra_args scp_executable control_path_dir private_key sshpass_prompt winrm_host doas_exe shell_executable \
                   system_tmpdirs interpreter_python_fallback facts_modules hashi_vault_url lookup_url_agent";
        for name in connection_names.split_whitespace() {
            assert!(!becomes_variable(&format!("ansible_{name}")), "{name}");
        }
        for name in [
            "engine_site",
            "engine_allow_lockout",
            "sops_binary",
            "sops_age_key_cmd",
            "passwordstore",
            "omit",
            "lookup",
            "hostvars",
            "groups",
            "inventory_hostname",
            "playbook_dir",
            "ansible_check_mode",
        ] {
            assert!(!becomes_variable(name), "{name}");
        }
        let own = "distribution hostname user_id user_dir ssh_host_key_rsa_public docker_gwbridge docker0 local python python_version";
        for name in own.split_whitespace() {
            assert!(becomes_variable(&format!("ansible_{name}")), "{name}");
        }
        assert!(becomes_variable("discovered_interpreter_python"));
    }

    #[test]
    fn facts_cannot_set_container_variables() {
        for kind in container::KINDS {
            let mut asked = Vec::new();
            let mut option = |ending: &str| {
                asked.extend(container::option_variable_names(kind, ending).0);
                Ok(None)
            };
            ContainerConnection::new(
                kind,
                ContainerVariables { name: "/srv/root", user: None, option: &mut option },
            )
            .unwrap();
            asked.push(format!("ansible_{kind}_user"));
            assert_eq!(asked.iter().find(|name| becomes_variable(name)), None);
        }
    }
}
