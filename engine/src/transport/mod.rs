//! How a host is reached: SSH through the system's `ssh`, this machine itself, a program that leads into a container, a socket, or a bus.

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

// The earlier name of this module, for programs that use it.
pub use self::container as inside;

pub(crate) use channel::{Channel, Ending, TAIL, Tail};
pub(crate) use channel::{last_lines, make_room};
pub use container::{ContainerConnection, Inside};
pub use shell_words::{quote, split_args};
use ssh::Master;
pub(crate) use ssh::{lost, remote_shell};
pub(crate) use ssh_errors::REFUSED;
pub(crate) use start_error::StartError;

use crate::error::{Diagnostic, Kind, Result};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// What is known of the way to a host, from its variables, keywords and options.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Connection {
    /// Name in the inventory.
    pub host: String,
    /// How.
    pub kind: ConnectionKind,
}

impl Connection {
    /// Returns a copy that gets an ssh master of its own instead of the usual shared one. Other kinds of connection are unchanged.
    #[must_use]
    pub fn anew(&self) -> Connection {
        self.further(1)
    }

    /// Returns a copy that uses a separate ssh master, identified by `number`. Other kinds of connection are unchanged.
    pub(crate) fn further(&self, number: usize) -> Connection {
        let mut further = self.clone();
        if let Some(ssh) = further.kind.ssh_mut() {
            // Masters are told apart by their arguments. This one changes next to nothing.
            ssh.args.extend(["-o".to_owned(), format!("ConnectionAttempts={number}")]);
        }
        further
    }
}

/// The kinds of connection.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ConnectionKind {
    /// Processes on this machine.
    Local,
    /// The system's `ssh`.
    Ssh(Ssh),
    /// Another program that takes the options of `ssh`: `ansible_ssh_executable`.
    SshClient(String, Ssh),
    /// A container, a pod or a file tree.
    Inside(ContainerConnection),
    /// An agent that answers at a socket.
    Socket(Listening),
    /// A host that has connected to the bus by itself.
    Bus(Outward),
}

impl ConnectionKind {
    /// The options of a connection over SSH.
    pub fn ssh(&self) -> Option<&Ssh> {
        match self {
            ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => Some(ssh),
            _ => None,
        }
    }

    /// Returns the SSH options for changing, or `None` if the connection is not over SSH.
    pub fn ssh_mut(&mut self) -> Option<&mut Ssh> {
        match self {
            ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => Some(ssh),
            _ => None,
        }
    }

    /// The program that connects over SSH.
    pub(crate) fn ssh_program(&self) -> &str {
        if let ConnectionKind::SshClient(program, _) = self { program } else { "ssh" }
    }
}

/// A host on which `engine agent --bus` runs.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Outward {
    /// Its name on the bus: `ansible_host`, else that of the inventory.
    pub name: String,
    /// `ansible_user`, as whom it runs: `root` unless set.
    pub user: String,
}

/// A Unix socket at which `engine agent` answers, as systemd starts it for each connection (`Accept=yes`).
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Listening {
    /// `ansible_host`.
    pub path: PathBuf,
    /// `ansible_user`, as whom it runs: `root` unless set.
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
    /// `ansible_ssh_host_key_checking` / `host_key_checking`; false accepts any key.
    pub host_key_checking: bool,
    /// Time to connect.
    pub timeout: Duration,
}

/// Another user on the host: `become`.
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

/// A check that a name cannot be mistaken for an option of ssh, nor for shell syntax where ssh hands it to a proxy command.
///
/// # Errors
/// Kind `Input` if the name is empty, starts with `-` or holds white space, control characters or shell syntax.
pub fn refuse_option_like(name: &str) -> Result<()> {
    let odd = |c: char| c.is_whitespace() || c.is_control() || "'\"`$\\;&|<>(){}".contains(c);
    let why = if name.is_empty() {
        "it is empty".to_owned()
    } else if name.starts_with('-') {
        "ssh would read it as an option".to_owned()
    } else if let Some(c) = name.chars().find(|c| odd(*c)) {
        format!("it contains {c:?}")
    } else {
        return Ok(());
    };
    Err(Box::new(Diagnostic::input(format!("`{}` cannot be the name of a host or user: {why}", name.escape_debug()))))
}

/// A check that the name of a user can be given to ssh and to programs like sudo. Whatever else a host calls its users is its own business:
/// `CORP\web`, `web@corp.example.org`, `Jane Doe`.
///
/// # Errors
/// Kind `Input` if the name is empty, starts with `-`, or holds what ssh itself refuses in names that it hands to a shell.
pub fn refuse_user(name: &str) -> Result<()> {
    let odd = |c: char| c.is_control() || "'\"`;&<>|(){}".contains(c);
    let why = if name.is_empty() {
        "it is empty".to_owned()
    } else if name.starts_with('-') {
        "it would be read as an option".to_owned()
    } else if name.ends_with('\\') {
        "it ends with a backslash".to_owned()
    } else if let Some(c) = name.chars().find(|c| odd(*c)) {
        format!("it contains {c:?}")
    } else {
        return Ok(());
    };
    Err(Box::new(Diagnostic::input(format!("`{}` cannot be the name of a user: {why}", name.escape_debug()))))
}

/// An open way to a host, over which command lines are started.
#[derive(Debug, Clone)]
pub(crate) enum Transport {
    /// Processes of this machine.
    Local,
    /// A running ssh master.
    Ssh(Master),
    /// The words that lead into a container.
    Inside(Vec<String>),
    /// Where an agent answers.
    Socket(PathBuf),
    /// A worker that holds the connection.
    Bus(bus::Route),
}

impl Transport {
    /// Opens the way, or finds it open from an earlier run.
    pub(crate) async fn open(connection: &Connection, program: &Path) -> Result<Transport> {
        match &connection.kind {
            ConnectionKind::Local => Ok(Transport::Local),
            ConnectionKind::Inside(inside) => Ok(Transport::Inside(inside.words.clone())),
            ConnectionKind::Socket(listening) => Ok(Transport::Socket(listening.path.clone())),
            ConnectionKind::Ssh(ssh) | ConnectionKind::SshClient(_, ssh) => {
                Master::open(&connection.host, ssh, connection.kind.ssh_program(), program).await.map(Transport::Ssh)
            }
            ConnectionKind::Bus(_) => {
                let error = Diagnostic::input(format!("{} is reached over a bus, and none was named", connection.host));
                Err(Box::new(error.hint("`--bus nats://…` or the environment variable ENGINE_BUS names it")))
            }
        }
    }

    /// Starts `sh -c SCRIPT` on the host.
    pub(crate) async fn start(&self, host: &str, script: &str) -> Result<Channel, StartError> {
        match self {
            Transport::Local => Ok(Channel::local("/bin/sh".as_ref(), "sh".as_ref(), &["-c", script]).map_err(|e| cannot_start("/bin/sh", &e))?),
            Transport::Ssh(master) => master.start(host, &format!("sh -c {}", quote(script))).await,
            Transport::Bus(route) => route.start(host, script).await,
            Transport::Inside(words) => {
                let (program, args) = words.split_first().map_or(("", words.as_slice()), |(program, args)| (program.as_str(), args));
                let args: Vec<&str> = args.iter().map(String::as_str).chain(["sh", "-c", script]).collect();
                Ok(Channel::local(program.as_ref(), program.as_ref(), &args).map_err(|e| cannot_start(program, &e))?)
            }
            Transport::Socket(path) => {
                let error = Diagnostic::new(Kind::Failed, format!("no command line can be started on {host} by itself"));
                let error = error.note(format!("an agent answers at {}, no shell", path.display()));
                Err(Box::new(error.hint("use modules such as `command` and `shell`, as the user whom the agent runs as")).into())
            }
        }
    }

    /// Returns true if command lines can still be started.
    pub(crate) async fn alive(&self) -> bool {
        match self {
            Transport::Local | Transport::Inside(_) | Transport::Socket(_) => true,
            Transport::Ssh(master) => master.alive().await,
            Transport::Bus(route) => route.alive(),
        }
    }

    /// Waits until the host stops responding for as long as the connection timeout. Never returns for local, container and socket
    /// transports.
    pub(crate) async fn silence(&self) {
        match self {
            Transport::Local | Transport::Inside(_) | Transport::Socket(_) => std::future::pending().await,
            Transport::Ssh(master) => master.silence().await,
            Transport::Bus(route) => route.silence().await,
        }
    }

    /// Ends the connection itself.
    pub(crate) async fn shut(&self) {
        match self {
            Transport::Ssh(master) => master.shut().await,
            Transport::Bus(route) => route.shut().await,
            Transport::Local | Transport::Inside(_) | Transport::Socket(_) => {}
        }
    }
}

/// A program of this machine that does not start.
pub(crate) fn cannot_start(program: &str, error: &std::io::Error) -> Box<Diagnostic> {
    Box::new(Diagnostic::new(Kind::System, format!("cannot start `{program}`")).note(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_look_like_options_or_shell_are_refused() {
        for good in ["web1", "10.0.0.1", "fe80::1%eth0", "deploy@web1", "höst", "_x", "a-b"] {
            assert!(refuse_option_like(good).is_ok(), "{good}");
        }
        for good in ["CORP\\web", "web@corp.example.org", "Jane Doe", "host$"] {
            assert!(refuse_user(good).is_ok(), "{good}");
        }
        for bad in ["", "-x", "a\nb", "$(id)", "a;b", "`id`", "web\\"] {
            assert!(refuse_user(bad).is_err(), "{bad}");
        }
        for bad in ["", "-oProxyCommand=x", "a b", "a\nb", "$(id)", "a;b", "`id`", "a|b", "a\u{7f}"] {
            assert!(refuse_option_like(bad).is_err(), "{bad}");
        }
    }
}
