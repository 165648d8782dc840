//! Connections to containers, pods and chroots, through a local program that runs commands in them.

use super::validate_host_or_user_name;
use language::diagnostic::{Diagnostic, Result};
use serde::{Deserialize, Serialize};

/// How to run commands in a container, pod or chroot.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ContainerConnection {
    /// The command prefix, such as `docker exec -i NAME`.
    pub words: Vec<String>,
    /// The user that commands run as, if known. Not every kind of connection lets the user be
    /// chosen.
    pub user: Option<String>,
}

/// The connection's settings from `ansible_…` variables.
pub struct ContainerVariables<'a> {
    /// The container's name: `ansible_host`, else the inventory name.
    pub name: &'a str,
    /// `ansible_user`.
    pub user: Option<String>,
    /// Looks up the variable `ansible_KIND_…` with the given suffix.
    pub option: &'a mut dyn FnMut(&str) -> Result<Option<String>>,
}

/// The supported connection types for containers, pods and chroots.
pub const KINDS: [&str; 7] = ["docker", "podman", "kubectl", "lxc", "lxd", "incus", "chroot"];

/// The inventory aliases and environment variables for each `kubectl` option. The names match the
/// `kubernetes.core` collection.
const KUBECTL_OPTION_ALIASES: [(&str, &[&str], &[&str]); 14] = [
    ("kubeconfig", &["config"], &["KUBECONFIG"]),
    ("context", &[], &["CONTEXT"]),
    ("host", &["server"], &["HOST", "SERVER"]),
    ("cert_file", &["client_cert"], &["CERT_FILE"]),
    ("key_file", &["client_key"], &["KEY_FILE"]),
    ("ssl_ca_cert", &["ca_cert"], &["SSL_CA_CERT"]),
    ("verify_ssl", &["validate_certs"], &["VERIFY_SSL"]),
    ("namespace", &[], &["NAMESPACE"]),
    ("pod", &[], &["POD"]),
    ("container", &[], &["CONTAINER"]),
    ("extra_args", &[], &["EXTRA_ARGS"]),
    ("token", &["api_key"], &["TOKEN", "API_KEY"]),
    ("username", &[], &["USERNAME"]),
    ("password", &[], &["PASSWORD"]),
];

/// Returns the inventory variables and the environment variables that set the option `option_name`
/// of a connection `kind`.
pub fn option_variable_names(kind: &str, option_name: &str) -> (Vec<String>, Vec<String>) {
    let alias_entry = KUBECTL_OPTION_ALIASES
        .iter()
        .find(|(canonical, ..)| kind == "kubectl" && *canonical == option_name);
    let (aliases, variables) =
        alias_entry.map_or((&[][..], &[][..]), |(_, aliases, variables)| (*aliases, *variables));
    let inventory_names = std::iter::once(&option_name)
        .chain(aliases)
        .map(|option_name| format!("ansible_{kind}_{option_name}"))
        .collect();
    (inventory_names, variables.iter().map(|name| format!("K8S_AUTH_{name}")).collect())
}

/// Returns the first option that would expose credentials on the command line.
fn find_credential_option(
    option: &mut dyn FnMut(&str) -> Result<Option<String>>,
) -> Result<Option<&'static str>> {
    for option_name in ["token", "username", "password"] {
        if option(option_name)?.is_some() {
            return Ok(Some(option_name));
        }
    }
    Ok(None)
}

/// The suffixes of the `ansible_KIND_…` variables that configure the connection.
pub const OPTIONS: [&str; 27] = [
    "api_key",
    "ca_cert",
    "cert_file",
    "client_cert",
    "client_key",
    "config",
    "container",
    "context",
    "docker_host",
    "exe",
    "executable",
    "extra_args",
    "host",
    "key_file",
    "kubeconfig",
    "namespace",
    "password",
    "pod",
    "project",
    "remote",
    "server",
    "ssl_ca_cert",
    "token",
    "user",
    "username",
    "validate_certs",
    "verify_ssl",
];

impl ContainerConnection {
    /// Builds the command prefix, such as `docker exec -i NAME`, that runs commands in a container,
    /// pod or chroot of this kind.
    ///
    /// # Errors
    /// A name looks like an option, `kubectl` credentials would appear on the command line, a
    /// chroot's path is relative, or an option cannot be read.
    pub fn new(kind: &str, variables: ContainerVariables<'_>) -> Result<ContainerConnection> {
        let ContainerVariables { name, user, option } = variables;
        validate_host_or_user_name(name)?;
        user.as_deref().map_or(Ok(()), validate_host_or_user_name)?;
        let mut argv = vec![
            option("executable")?
                .or(option("exe")?)
                .unwrap_or_else(|| if kind == "lxd" { "lxc" } else { kind }.into()),
        ];
        let push_flag = |argv: &mut Vec<String>,
                         option: &mut dyn FnMut(&str) -> Result<Option<String>>,
                         flag: &str,
                         option_name: &str|
         -> Result<()> {
            argv.extend(
                option(option_name)?.into_iter().flat_map(|value| [flag.to_owned(), value]),
            );
            Ok(())
        };
        match kind {
            "docker" | "podman" => {
                if kind == "docker" {
                    push_flag(&mut argv, option, "-H", "docker_host")?;
                }
                argv.extend(super::split_args(&option("extra_args")?.unwrap_or_default())?);
                argv.extend(["exec", "-i"].map(String::from));
                argv.extend(user.iter().flat_map(|user| ["-u".to_owned(), user.clone()]));
                argv.push(option("host")?.unwrap_or_else(|| name.into()));
            }
            "kubectl" => {
                if let Some(option_name) = find_credential_option(option)? {
                    let error = Diagnostic::input(format!(
                        "the `kubectl` connection does not accept `{option_name}`: all users of this machine could read it"
                    ));
                    return Err(Box::new(error.hint(
                        "put it in a kubeconfig, and set `ansible_kubectl_kubeconfig` to that file",
                    )));
                }
                match option("kubeconfig")? {
                    // `--kubeconfig` takes one file, while `KUBECONFIG` takes several.
                    Some(paths) if paths.contains(':') => {
                        drop(argv.splice(0..0, ["env".to_owned(), format!("KUBECONFIG={paths}")]))
                    }
                    path => argv.extend(
                        path.into_iter().flat_map(|path| ["--kubeconfig".to_owned(), path]),
                    ),
                }
                for (flag, option_name) in [
                    ("--context", "context"),
                    ("--server", "host"),
                    ("--client-certificate", "cert_file"),
                    ("--client-key", "key_file"),
                    ("--certificate-authority", "ssl_ca_cert"),
                    ("-n", "namespace"),
                ] {
                    push_flag(&mut argv, option, flag, option_name)?;
                }
                let is_false = |word: &String| {
                    ["0", "n", "no", "f", "false", "off"].contains(&word.to_lowercase().as_str())
                };
                argv.extend(
                    option("verify_ssl")?
                        .filter(is_false)
                        .map(|_| "--insecure-skip-tls-verify=true".to_owned()),
                );
                argv.extend(super::split_args(&option("extra_args")?.unwrap_or_default())?);
                argv.extend(["exec", "-i"].map(String::from));
                push_flag(&mut argv, option, "-c", "container")?;
                argv.extend([option("pod")?.unwrap_or_else(|| name.into()), "--".into()]);
            }
            "lxd" | "incus" => {
                push_flag(&mut argv, option, "--project", "project")?;
                let remote =
                    option("remote")?.map(|remote| format!("{remote}:")).unwrap_or_default();
                argv.extend(["exec".into(), format!("{remote}{name}"), "--".into()]);
            }
            "lxc" => argv = vec!["lxc-attach".into(), "-n".into(), name.into(), "--".into()],
            _ if name.starts_with('/') => argv.push(name.into()),
            _ => {
                let error = Diagnostic::input(format!(
                    "the connection `{kind}` needs the absolute path of a directory, not `{name}`"
                ));
                return Err(Box::new(error.hint("set `ansible_host` to it")));
            }
        }
        let user = match kind {
            "docker" | "podman" => user,
            "kubectl" => None,
            _ => Some("root".into()),
        };
        Ok(ContainerConnection { words: argv, user })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(kind: &str, name: &str, options: &[(&str, &str)]) -> Result<String> {
        let mut option = |option_name: &str| {
            Ok(options
                .iter()
                .find(|(known, _)| *known == option_name)
                .map(|(_, value)| (*value).to_owned()))
        };
        ContainerConnection::new(kind, ContainerVariables { name, user: None, option: &mut option })
            .map(|inside| inside.words.join(" "))
    }

    #[test]
    fn only_some_runtimes_take_a_user() {
        for (kind, name, user) in [
            ("docker", "web", Some("joe")),
            ("kubectl", "web", None),
            ("chroot", "/srv/root", Some("root")),
        ] {
            let variables =
                ContainerVariables { name, user: Some("joe".into()), option: &mut |_| Ok(None) };
            assert_eq!(
                ContainerConnection::new(kind, variables).unwrap().user.as_deref(),
                user,
                "{kind}"
            );
        }
    }

    #[test]
    fn command_lines_for_each_runtime() {
        for (kind, name, options, expected) in [
            (
                "docker",
                "web",
                &[("extra_args", "-H tcp://far:1")][..],
                "docker -H tcp://far:1 exec -i web",
            ),
            (
                "docker",
                "web",
                &[("docker_host", "tcp://far:1")],
                "docker -H tcp://far:1 exec -i web",
            ),
            ("podman", "web", &[("executable", "/opt/podman")], "/opt/podman exec -i web"),
            (
                "kubectl",
                "web",
                &[("namespace", "a"), ("container", "c")],
                "kubectl -n a exec -i -c c web --",
            ),
            (
                "kubectl",
                "web",
                &[
                    ("kubeconfig", "/a"),
                    ("context", "far"),
                    ("host", "https://h"),
                    ("verify_ssl", "no"),
                    ("extra_args", "--as ann"),
                ],
                "kubectl --kubeconfig /a --context far --server https://h --insecure-skip-tls-verify=true --as ann exec -i web --",
            ),
            (
                "kubectl",
                "web",
                &[("kubeconfig", "/a:/b")],
                "env KUBECONFIG=/a:/b kubectl exec -i web --",
            ),
            ("lxd", "web", &[("remote", "far")], "lxc exec far:web --"),
            ("lxc", "web", &[], "lxc-attach -n web --"),
            ("chroot", "/srv/root", &[], "chroot /srv/root"),
        ] {
            assert_eq!(line(kind, name, options).unwrap(), expected);
        }
        assert!(
            line("kubectl", "web", &[("token", "t")]).is_err(),
            "others would see it, and the kubeconfig's certificate would count"
        );
        let (inventory, environment) = option_variable_names("kubectl", "kubeconfig");
        assert_eq!(
            (inventory.join(" "), environment.join(" ")),
            (
                "ansible_kubectl_kubeconfig ansible_kubectl_config".into(),
                "K8S_AUTH_KUBECONFIG".into()
            )
        );
        assert!(line("docker", "--privileged", &[]).is_err());
        assert!(line("chroot", "root", &[]).is_err());
    }
}
