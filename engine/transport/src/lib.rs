//! Transports to hosts: the system's `ssh`, local processes, containers, Unix sockets and a message
//! bus.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod askpass;
pub mod bus;
mod channel;
mod ciphers;
pub mod container;
mod jump;
mod shell_words;
mod ssh;
mod ssh_errors;
mod start_error;

pub use channel::{
    Channel, ExitCodeFuture, STDERR_TAIL_BYTES, Tail, last_lines, raise_open_file_limit,
};
pub use container::ContainerConnection;
use futures::future::BoxFuture;
pub use shell_words::{quote, split_args};
use ssh::ControlMaster;
pub use ssh::{connection_lost_error, remote_shell_command};
pub use ssh_errors::{LOGIN_REFUSED_MESSAGE, is_permission_denied};
pub use start_error::StartError;

use language::diagnostic::{Diagnostic, Kind, Result};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Ends the name of a [`BusHost`] that must prove that it can open a new connection. No valid name
/// on the bus contains `#`.
const NEW_CONNECTION_SUFFIX: &str = "#new";

/// A host's connection settings, from its variables, keywords and options.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Connection {
    /// The host's inventory name.
    pub host: String,
    /// The connection type and its options.
    pub kind: ConnectionKind,
}

impl Connection {
    /// Returns a copy that needs a new login: it gets its own ssh master instead of the shared one,
    /// or makes an outbound-only host dial the bus again. Other kinds of connection are unchanged.
    #[must_use]
    pub fn with_own_master(&self) -> Connection {
        let mut copy = self.with_numbered_master(1);
        if let ConnectionKind::Bus(host) = &mut copy.kind {
            host.name = format!("{}{NEW_CONNECTION_SUFFIX}", host.name_on_bus());
        }
        copy
    }

    /// Returns a copy that uses a separate ssh master, identified by `number`. Other kinds of
    /// connection are unchanged.
    pub fn with_numbered_master(&self, number: usize) -> Connection {
        let mut copy = self.clone();
        if let Some(ssh) = copy.kind.ssh_mut() {
            // Masters are identified by their arguments, and this option has almost no other
            // effect.
            ssh.args.extend(["-o".to_owned(), format!("ConnectionAttempts={number}")]);
        }
        copy
    }
}

/// The kinds of connection.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ConnectionKind {
    /// Local processes.
    Local,
    /// The system's `ssh`.
    Ssh(Ssh),
    /// Another program that accepts ssh's options, from `ansible_ssh_executable`.
    SshClient(String, Ssh),
    /// A container, pod or chroot.
    Inside(ContainerConnection),
    /// An agent that listens on a Unix socket.
    Socket(AgentSocket),
    /// A host that connects to the bus itself.
    Bus(BusHost),
}

impl ConnectionKind {
    /// Returns the SSH options, or `None` if the connection is not over SSH.
    pub fn ssh(&self) -> Option<&Ssh> {
        match self {
            ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => Some(ssh),
            _ => None,
        }
    }

    /// Returns the SSH options mutably, or `None` if the connection is not over SSH.
    pub fn ssh_mut(&mut self) -> Option<&mut Ssh> {
        match self {
            ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => Some(ssh),
            _ => None,
        }
    }

    /// Returns the SSH client program.
    pub fn ssh_program(&self) -> &str {
        if let ConnectionKind::SshClient(program, _) = self { program } else { "ssh" }
    }
}

/// A host on which `engine agent --bus` runs.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BusHost {
    /// The host's name on the bus: `ansible_host`, else the inventory name.
    pub name: String,
    /// The user that tasks run as: `ansible_user`, by default `root`.
    pub user: String,
}

impl BusHost {
    fn name_on_bus(&self) -> &str {
        self.name.strip_suffix(NEW_CONNECTION_SUFFIX).unwrap_or(&self.name)
    }

    fn needs_new_connection(&self) -> bool {
        self.name.ends_with(NEW_CONNECTION_SUFFIX)
    }
}

/// A Unix socket on which systemd starts `engine agent` for each connection (`Accept=yes`).
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AgentSocket {
    /// `ansible_host`.
    pub path: PathBuf,
    /// The user that the agent runs as: `ansible_user`, by default `root`.
    pub user: String,
}

/// Options of an SSH connection.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Ssh {
    /// `ansible_host`, else the inventory name.
    pub address: String,
    /// `ansible_port`.
    pub port: Option<u16>,
    /// `ansible_user`, `-u`.
    pub user: Option<String>,
    /// `ansible_ssh_private_key_file`, `--private-key`.
    pub key_file: Option<String>,
    /// `ansible_password`; given to ssh through its askpass protocol, never in argv.
    pub password: Option<String>,
    /// `ansible_ssh_common_args` and `ansible_ssh_extra_args`, split as a shell would.
    pub args: Vec<String>,
    /// `ansible_ssh_host_key_checking` / `host_key_checking`. False accepts any host key, which is
    /// insecure.
    pub host_key_checking: bool,
    /// The connection timeout.
    pub timeout: Duration,
}

/// Privilege escalation settings (`become`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Become {
    /// `sudo`, `su` or `doas`.
    pub method: String,
    /// `become_user`, `root` unless set.
    pub user: String,
    /// `become_exe`.
    pub exe: Option<String>,
    /// `become_flags`; `-H -S -n` for sudo unless set.
    pub flags: Option<String>,
    /// `become_password`, `-K`.
    pub password: Option<String>,
}

/// Checks that a name cannot be mistaken for an ssh option, or for shell syntax if ssh passes it to
/// a proxy command.
///
/// # Errors
/// Kind `Input` if the name is empty, starts with `-`, or contains whitespace, control characters
/// or shell syntax.
pub fn validate_host_or_user_name(name: &str) -> Result<()> {
    let is_forbidden =
        |c: char| c.is_whitespace() || c.is_control() || "'\"`$\\;&|<>(){}".contains(c);
    let why = if name.is_empty() {
        "it is empty".to_owned()
    } else if name.starts_with('-') {
        "ssh would read it as an option".to_owned()
    } else if let Some(c) = name.chars().find(|c| is_forbidden(*c)) {
        format!("it contains {c:?}")
    } else {
        return Ok(());
    };
    Err(Box::new(Diagnostic::input(format!(
        "`{}` cannot be the name of a host or user: {why}",
        name.escape_debug()
    ))))
}

/// Checks that a user name is safe to pass to ssh and to programs like sudo. Unusual names such as
/// `CORP\web`, `web@corp.example.org` and `Jane Doe` are allowed.
///
/// # Errors
/// Kind `Input` if the name is empty, starts with `-`, or contains characters that ssh itself
/// rejects in names that it passes to a shell.
pub fn validate_user_name(name: &str) -> Result<()> {
    let is_forbidden = |c: char| c.is_control() || "'\"`;&<>|(){}".contains(c);
    let why = if name.is_empty() {
        "it is empty".to_owned()
    } else if name.starts_with('-') {
        "it would be read as an option".to_owned()
    } else if name.ends_with('\\') {
        "it ends with a backslash".to_owned()
    } else if let Some(c) = name.chars().find(|c| is_forbidden(*c)) {
        format!("it contains {c:?}")
    } else {
        return Ok(());
    };
    Err(Box::new(Diagnostic::input(format!(
        "`{}` cannot be the name of a user: {why}",
        name.escape_debug()
    ))))
}

/// An open connection that can start commands on a host.
#[derive(Debug, Clone)]
pub enum Transport {
    /// Local processes.
    Local,
    /// A running ssh master.
    Ssh(ControlMaster),
    /// The command prefix that enters a container.
    Container(Vec<String>),
    /// The socket on which an agent listens.
    Socket(PathBuf),
    /// A worker that holds the connection.
    Bus(bus::Route),
}

impl Transport {
    /// Opens the connection, or reuses one from an earlier run.
    pub fn open<'a>(
        connection: &'a Connection,
        askpass_program: &'a Path,
    ) -> BoxFuture<'a, Result<Transport>> {
        Box::pin(async move {
            match &connection.kind {
                ConnectionKind::Local => Ok(Transport::Local),
                ConnectionKind::Inside(container) => {
                    Ok(Transport::Container(container.words.clone()))
                }
                ConnectionKind::Socket(socket) => Ok(Transport::Socket(socket.path.clone())),
                ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => {
                    ControlMaster::open(
                        &connection.host,
                        ssh,
                        connection.kind.ssh_program(),
                        askpass_program,
                    )
                    .await
                    .map(Transport::Ssh)
                }
                ConnectionKind::Bus(_) => {
                    let error = Diagnostic::input(format!(
                        "{} is reached over a message bus, but none is configured",
                        connection.host
                    ));
                    Err(Box::new(
                        error.hint("set `--bus nats://…` or the environment variable ENGINE_BUS"),
                    ))
                }
            }
        })
    }

    /// Starts `sh -c SCRIPT` on the host.
    pub fn start<'a>(
        &'a self,
        host: &'a str,
        script: &'a str,
    ) -> BoxFuture<'a, Result<Channel, StartError>> {
        Box::pin(async move {
            match self {
                Transport::Local => {
                    Ok(Channel::spawn_local("/bin/sh".as_ref(), "sh".as_ref(), &["-c", script])
                        .map_err(|e| cannot_start_error("/bin/sh", &e))?)
                }
                Transport::Ssh(master) => {
                    master.start(host, &format!("sh -c {}", quote(script))).await
                }
                Transport::Bus(route) => route.start(host, script).await,
                Transport::Container(command_prefix) => {
                    let (program, args) = command_prefix
                        .split_first()
                        .map_or(("", command_prefix.as_slice()), |(program, args)| {
                            (program.as_str(), args)
                        });
                    let args: Vec<&str> =
                        args.iter().map(String::as_str).chain(["sh", "-c", script]).collect();
                    Ok(Channel::spawn_local(program.as_ref(), program.as_ref(), &args)
                        .map_err(|e| cannot_start_error(program, &e))?)
                }
                Transport::Socket(path) => {
                    let error = Diagnostic::new(
                        Kind::Failed,
                        format!("cannot run a raw command on {host}"),
                    );
                    let error = error.note(format!(
                        "the socket {} is served by an agent, not a shell",
                        path.display()
                    ));
                    Err(Box::new(error.hint(
                        "use modules such as `command` and `shell`, which run as the agent's user",
                    ))
                    .into())
                }
            }
        })
    }

    /// Returns true if commands can still be started.
    pub async fn is_alive(&self) -> bool {
        match self {
            Transport::Local | Transport::Container(_) | Transport::Socket(_) => true,
            Transport::Ssh(master) => master.is_alive().await,
            Transport::Bus(route) => route.is_alive(),
        }
    }

    /// Waits until the host stops responding for as long as the connection timeout. Never returns
    /// for local, container and socket transports.
    pub async fn wait_until_unresponsive(&self) {
        match self {
            Transport::Local | Transport::Container(_) | Transport::Socket(_) => {
                std::future::pending().await
            }
            Transport::Ssh(master) => master.wait_until_unresponsive().await,
            Transport::Bus(route) => route.wait_until_lost().await,
        }
    }

    /// Closes the underlying connection.
    pub async fn disconnect(&self) {
        match self {
            Transport::Ssh(master) => master.disconnect().await,
            Transport::Bus(route) => route.disconnect().await,
            Transport::Local | Transport::Container(_) | Transport::Socket(_) => {}
        }
    }
}

/// Returns the error for a local program that fails to start.
pub fn cannot_start_error(program: &str, error: &std::io::Error) -> Box<Diagnostic> {
    Box::new(
        Diagnostic::new(Kind::System, format!("cannot start `{program}`")).note(error.to_string()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_look_like_options_or_shell_are_refused() {
        for good in ["web1", "10.0.0.1", "fe80::1%eth0", "deploy@web1", "höst", "_x", "a-b"] {
            assert!(validate_host_or_user_name(good).is_ok(), "{good}");
        }
        for good in ["CORP\\web", "web@corp.example.org", "Jane Doe", "host$"] {
            assert!(validate_user_name(good).is_ok(), "{good}");
        }
        for bad in ["", "-x", "a\nb", "$(id)", "a;b", "`id`", "web\\"] {
            assert!(validate_user_name(bad).is_err(), "{bad}");
        }
        for bad in ["", "-oProxyCommand=x", "a b", "a\nb", "$(id)", "a;b", "`id`", "a|b", "a\u{7f}"]
        {
            assert!(validate_host_or_user_name(bad).is_err(), "{bad}");
        }
    }
}
