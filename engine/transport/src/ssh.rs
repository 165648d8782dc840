//! SSH control masters: one per host, started with the system's `ssh` and kept for a minute for the
//! next run.

use super::askpass::AskpassServer;
use super::channel::{Channel, ExitCodeFuture};
use super::{
    Ssh, StartError, cannot_start_error, ciphers, jump, ssh_errors, validate_host_or_user_name,
    validate_user_name,
};
use data_encoding::HEXLOWER;
use language::diagnostic::{Cause, Diagnostic, Kind, Result};
use sha2::{Digest, Sha256};
use std::ffi::OsString;
use std::fs::File;
use std::io::{Read, Seek};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::Semaphore;

/// How long a master stays open after its last session.
const CONTROL_PERSIST: &str = "60s";
/// The time allowed for authentication, on top of the connection timeout.
const AUTHENTICATION_TIMEOUT: Duration = Duration::from_secs(60);
/// The delays in milliseconds between attempts to connect to an overloaded host or jump host.
const RETRY_DELAYS_MS: [u64; 8] = [200, 700, 1500, 2500, 4000, 6000, 8000, 10_000];
/// Limits concurrent retries, since the connections were dropped for arriving at once.
static RETRY_PERMITS: Semaphore = Semaphore::const_new(4);
/// ssh's error messages for a connection that closed before authentication began.
const DROPPED_BEFORE_LOGIN: [&str; 3] =
    ["_exchange_identification", "Connection closed by UNKNOWN", "during banner exchange"];
/// The maximum length of the control socket directory: a socket path is limited to 107 bytes, and
/// ssh appends 17 while creating it.
const MAX_SOCKET_DIR_LEN: usize = 64;

/// A running ssh master.
#[derive(Debug, Clone)]
pub struct ControlMaster {
    session: Arc<openssh::Session>,
    socket: PathBuf,
    ssh: Arc<Ssh>,
    /// The SSH client program.
    client: Arc<str>,
    /// True if the master was already running.
    pub(crate) reused: bool,
    /// True once this process has opened a channel over the master.
    has_opened_channel: Arc<AtomicBool>,
}

impl ControlMaster {
    /// Reuses the master of an earlier run, or starts one.
    pub(crate) async fn open(
        host: &str,
        ssh: &Ssh,
        client: &str,
        askpass_program: &Path,
    ) -> Result<ControlMaster> {
        validate_host_or_user_name(&ssh.address)?;
        if let Some(user) = &ssh.user {
            validate_user_name(user)?;
        }
        let directory = control_socket_dir()?;
        let socket = directory.join(control_socket_name(host, ssh, client));
        let lock = lock_file(socket.with_extension("lock")).await?;
        let mut master = ControlMaster {
            session: Arc::new(openssh::Session::resume_mux(socket.clone().into(), None)),
            socket,
            ssh: Arc::new(ssh.clone()),
            client: client.into(),
            reused: true,
            has_opened_channel: Arc::default(),
        };
        if !master.is_alive().await {
            let _ = std::fs::remove_file(&master.socket);
            master.dial_with_retries(host, askpass_program).await?;
            master.reused = false;
        }
        tracing::debug!(host, reused = master.reused, "SSH connection is open");
        drop(lock);
        Ok(master)
    }

    /// Returns true if the master responds on its socket.
    pub(crate) async fn is_alive(&self) -> bool {
        self.socket.exists()
            && matches!(
                tokio::time::timeout(Duration::from_secs(5), self.session.check()).await,
                Ok(Ok(()))
            )
    }

    /// Connects, retrying while the host or its jump host drops connections before authentication.
    /// sshd does this if many arrive at once (`MaxStartups`).
    async fn dial_with_retries(&self, host: &str, askpass_program: &Path) -> Result<()> {
        let mut permit = None;
        for delay_ms in RETRY_DELAYS_MS {
            match self.dial(host, askpass_program).await {
                Err(error)
                    if error.notes.iter().any(|line| {
                        DROPPED_BEFORE_LOGIN.iter().any(|pattern| line.contains(pattern))
                    }) =>
                {
                    drop(permit.take());
                    tracing::debug!(
                        host,
                        pause_ms = delay_ms,
                        "sshd dropped the connection before the login; retrying"
                    );
                    tokio::time::sleep(Duration::from_millis(delay_ms)).await;
                    permit = RETRY_PERMITS.acquire().await.ok();
                }
                other => return other,
            }
        }
        self.dial(host, askpass_program).await
    }

    /// Runs ssh until it has logged in and gone to the background.
    async fn dial(&self, host: &str, askpass_program: &Path) -> Result<()> {
        let spawn_error = |e: std::io::Error| {
            Box::new(Diagnostic::new(Kind::System, "cannot start ssh").note(e.to_string()))
        };
        // Use a file rather than a pipe, because the master keeps stderr open for its whole
        // lifetime.
        let mut stderr_file = tempfile::tempfile().map_err(spawn_error)?;
        let mut command = tokio::process::Command::new(&*self.client);
        let ciphers = ciphers::preferred(&self.ssh.args).await;
        let directory = self.socket.parent().unwrap_or(Path::new("/"));
        let jump_args = jump::shared_connection_args(
            &self.ssh,
            &self.client,
            directory,
            self.ssh.timeout + AUTHENTICATION_TIMEOUT,
        )
        .await;
        let ssh =
            Ssh { args: jump_args.unwrap_or_else(|| self.ssh.args.clone()), ..(*self.ssh).clone() };
        command
            .args(master_arguments(&ssh, &self.socket, ciphers))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .kill_on_drop(true);
        command.stderr(Stdio::from(stderr_file.try_clone().map_err(spawn_error)?));
        let askpass = match &self.ssh.password {
            Some(password) => Some(
                AskpassServer::open(self.socket.with_extension("ask"), password.clone())
                    .map_err(spawn_error)?,
            ),
            None => None,
        };
        command.envs(askpass.iter().flat_map(|askpass| askpass.environment(askpass_program)));
        tracing::debug!(
            host,
            address = self.ssh.address,
            port = self.ssh.port,
            user = self.ssh.user,
            "connecting over SSH"
        );
        let mut child = command.spawn().map_err(|e| {
            let error = cannot_start_error(&self.client, &e);
            if e.kind() == std::io::ErrorKind::NotFound && &*self.client == "ssh" {
                Box::new(error.hint("install the package openssh-client"))
            } else {
                error
            }
        })?;
        let wait_result =
            tokio::time::timeout(self.ssh.timeout + AUTHENTICATION_TIMEOUT, child.wait()).await;
        let success = matches!(&wait_result, Ok(Ok(status)) if status.success());
        let mut text = read_stderr(&mut stderr_file);
        if success && text.trim().is_empty() {
            text = format!("ssh logged in but does not respond at {}", self.socket.display());
        }
        match wait_result {
            _ if success && self.is_alive().await => Ok(()),
            Err(_) => {
                let timeout_seconds = (self.ssh.timeout + AUTHENTICATION_TIMEOUT).as_secs();
                Err(Box::new(ssh_errors::unreachable_error(
                    host,
                    &self.ssh,
                    &format!("{text}\nlogging in timed out after {timeout_seconds} seconds"),
                )))
            }
            _ => Err(Box::new(ssh_errors::unreachable_error(host, &self.ssh, &text))),
        }
    }

    /// Returns true if ssh's options or configuration request forwarding of the user's ssh-agent.
    fn forwards_ssh_agent(&self) -> bool {
        if std::env::var_os("SSH_AUTH_SOCK").is_none() {
            return false;
        }
        let mentions_forwarding = |text: &str| text.to_ascii_lowercase().contains("forwardagent");
        self.ssh.args.iter().any(|word| word == "-A" || mentions_forwarding(word))
            || *CONFIG_FORWARDS_AGENT
                .get_or_init(|| read_config_files().any(|text| mentions_forwarding(&text)))
    }

    /// Starts a command through the ssh program itself, so that it can forward the ssh-agent.
    fn start_with_agent_forwarding(&self, command_line: &str) -> Result<Channel> {
        let socket = self.socket.to_string_lossy();
        let user_args: Vec<OsString> = self.ssh.args.iter().map(OsString::from).collect();
        let mut args: Vec<OsString> =
            ["-T", "-S", &socket, "-o", "ControlMaster=no", "-o", "LogLevel=ERROR"]
                .map(OsString::from)
                .to_vec();
        args.extend(user_args);
        args.extend(["--", &self.ssh.address, command_line].map(OsString::from));
        let args: Vec<&str> = args.iter().filter_map(|word| word.to_str()).collect();
        Channel::spawn_local(Path::new(&*self.client), Path::new(&*self.client), &args)
            .map_err(|e| cannot_start_error(&self.client, &e))
    }

    /// Starts a command in the host's login shell.
    pub(crate) async fn start(
        &self,
        host: &str,
        command_line: &str,
    ) -> Result<Channel, StartError> {
        if self.forwards_ssh_agent() {
            return Ok(self.start_with_agent_forwarding(command_line)?);
        }
        let mut command = self.session.clone().arc_raw_command(command_line);
        command
            .stdin(openssh::Stdio::piped())
            .stdout(openssh::Stdio::piped())
            .stderr(openssh::Stdio::piped());
        // The host behind a reused master may have gone down, so time out sooner and let a new
        // connection find out.
        let may_be_stale = self.reused && !self.has_opened_channel.load(Ordering::Relaxed);
        let timeout =
            if may_be_stale { self.ssh.timeout } else { self.ssh.timeout + AUTHENTICATION_TIMEOUT };
        let mut child =
            match tokio::time::timeout(timeout, command.spawn()).await {
                Ok(Ok(child)) => child,
                Ok(Err(e)) => return Err(self.no_channel_error(host, &e).await),
                Err(_) => {
                    if may_be_stale {
                        self.stop_accepting_sessions().await;
                    }
                    return Err(Box::new(connection_lost_error(host).note(format!(
                        "no channel was opened within {} seconds",
                        timeout.as_secs()
                    )))
                    .into());
                }
            };
        self.has_opened_channel.store(true, Ordering::Relaxed);
        let missing_pipe_error = || Box::new(connection_lost_error(host));
        Ok(Channel {
            stdin: Box::new(child.stdin().take().ok_or_else(missing_pipe_error)?),
            stdout: Box::new(child.stdout().take().ok_or_else(missing_pipe_error)?),
            stderr: Box::new(child.stderr().take().ok_or_else(missing_pipe_error)?),
            exit_code: self.clone().exit_code_future(child),
        })
    }

    /// Returns a future of the remote command's exit code. ssh does not report signals, so a
    /// missing code becomes 137 (killed) while the master is alive, else 255.
    fn exit_code_future(self, child: openssh::Child<Arc<openssh::Session>>) -> ExitCodeFuture {
        Box::pin(async move {
            let code = match child.wait().await {
                Ok(status) => status.code(),
                // The `openssh` crate turns exit code 127 into this error.
                Err(openssh::Error::Remote(e)) if e.kind() == std::io::ErrorKind::NotFound => {
                    Some(127)
                }
                Err(_) => None,
            };
            match code {
                Some(code) => code,
                None if self.is_alive().await => 137,
                None => 255,
            }
        })
    }

    /// Returns the error that explains why the master could not open a channel.
    async fn no_channel_error(&self, host: &str, error: &openssh::Error) -> StartError {
        let is_alive = self.is_alive().await;
        let mut diagnostic = if is_alive {
            Diagnostic::new(Kind::Unreachable, format!("{host} opens no further channel")).caused_by(Cause::NoSshChannel)
                .hint("each `become` user needs one of the connection's channels; raise `MaxSessions` in its sshd_config")
        } else {
            connection_lost_error(host)
        };
        let mut cause: Option<&dyn std::error::Error> = Some(error);
        while let Some(error) = cause {
            diagnostic = diagnostic.note(error.to_string());
            cause = error.source();
        }
        if is_alive {
            StartError::NoChannel(Box::new(diagnostic))
        } else {
            StartError::Other(Box::new(diagnostic))
        }
    }

    /// Waits until the host is unresponsive for as long as the connection timeout. A host that is
    /// merely slow still opens or rejects a probe channel, and either counts as a response.
    pub(crate) async fn wait_until_unresponsive(&self) {
        loop {
            tokio::time::sleep(self.ssh.timeout).await;
            let mut command = self.session.clone().arc_raw_command("true");
            command
                .stdin(openssh::Stdio::null())
                .stdout(openssh::Stdio::null())
                .stderr(openssh::Stdio::null());
            if tokio::time::timeout(self.ssh.timeout, command.spawn()).await.is_err() {
                return self.stop_accepting_sessions().await;
            }
        }
    }

    /// Stops the master from accepting new sessions (`ssh -O stop`) while running sessions
    /// continue. The next caller gets a new master.
    async fn stop_accepting_sessions(&self) {
        self.send_control("stop").await;
    }

    /// Stops the master.
    pub(crate) async fn disconnect(&self) {
        self.send_control("exit").await;
    }

    /// Sends the master a control command (`ssh -O COMMAND`) and removes its socket.
    async fn send_control(&self, control_command: &str) {
        let mut command = tokio::process::Command::new(&*self.client);
        command.arg("-S").arg(&self.socket).args(["-O", control_command, "--", &self.ssh.address]);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true);
        if let Ok(mut child) = command.spawn() {
            let _ = tokio::time::timeout(Duration::from_secs(5), child.wait()).await;
        }
        let _ = std::fs::remove_file(&self.socket);
    }
}

/// Whether any ssh configuration file mentions `ForwardAgent`.
static CONFIG_FORWARDS_AGENT: OnceLock<bool> = OnceLock::new();

/// Returns the contents of ssh's default configuration files, without comments.
fn read_config_files() -> impl Iterator<Item = String> {
    let user_config = std::env::var_os("HOME").map(|home| Path::new(&home).join(".ssh/config"));
    user_config
        .into_iter()
        .chain([PathBuf::from("/etc/ssh/ssh_config")])
        .filter_map(|path| std::fs::read_to_string(path).ok())
        .map(|text| {
            text.lines()
                .filter(|line| !line.trim_start().starts_with('#'))
                .collect::<Vec<_>>()
                .join("\n")
        })
}

/// Returns the error that the connection to `host` was lost.
pub fn connection_lost_error(host: &str) -> Diagnostic {
    Diagnostic::new(Kind::Unreachable, format!("connection to {host} lost"))
}

/// Reads up to 64 KiB from the start of the file that holds ssh's stderr.
fn read_stderr(file: &mut File) -> String {
    let mut bytes = Vec::new();
    let _ = file.rewind().and_then(|()| file.take(64 << 10).read_to_end(&mut bytes));
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Returns ssh's arguments. ssh uses the first value of each option, so required options come
/// first, then those from variables, the user's own arguments, and finally preferences.
fn master_arguments(ssh: &Ssh, socket: &Path, ciphers: Option<&str>) -> Vec<OsString> {
    let mut args: Vec<OsString> = ["-M", "-N", "-f", "-S"].map(OsString::from).to_vec();
    args.push(socket.into());
    let mut option = |value: String| args.extend(["-o".into(), value.into()]);
    option(format!("ControlPersist={CONTROL_PERSIST}"));
    option("RemoteCommand=none".into());
    if ssh.password.is_some() {
        option("BatchMode=no".into());
        option("NumberOfPasswordPrompts=1".into());
    } else {
        option("BatchMode=yes".into());
    }
    if !ssh.host_key_checking {
        option("StrictHostKeyChecking=no".into());
        option("UserKnownHostsFile=/dev/null".into());
    }
    option(format!("ConnectTimeout={}", ssh.timeout.as_secs().max(1)));
    if let Some(port) = ssh.port {
        args.extend(["-p".into(), port.to_string().into()]);
    }
    if let Some(key) = &ssh.key_file {
        args.extend(["-i".into(), key.into()]);
    }
    if let Some(user) = &ssh.user {
        args.extend(["-l".into(), user.into()]);
    }
    args.extend(ssh.args.iter().map(OsString::from));
    args.extend(["-o", "ServerAliveInterval=15"].map(OsString::from));
    args.extend(
        ciphers.into_iter().flat_map(|ciphers| ["-o".into(), format!("Ciphers={ciphers}").into()]),
    );
    args.push("--".into());
    args.push((&ssh.address).into());
    args
}

/// Returns the ssh command, without the address, that another program such as rsync uses to reach a
/// host. With `shared`, it uses the host's control master.
pub fn remote_shell_command(host: &str, ssh: &Ssh, client: &str, shared: bool) -> Result<String> {
    validate_host_or_user_name(&ssh.address)?;
    let mut argv = vec![client.to_owned()];
    let socket = if shared {
        control_socket_dir()?.join(control_socket_name(host, ssh, client)).display().to_string()
    } else {
        "none".into()
    };
    argv.extend(["-S".to_string(), socket]);
    // Drop the options that start a master, and the address, which the calling program adds.
    let master_args = master_arguments(ssh, Path::new(""), None)
        .into_iter()
        .map(|word| word.to_string_lossy().into_owned());
    let mut rest = master_args.skip(5).collect::<Vec<_>>();
    rest.truncate(rest.len().saturating_sub(2));
    // Skip `-o ControlPersist=…`.
    argv.extend(rest.into_iter().skip(2));
    Ok(argv.iter().map(|word| quote_for_rsync(word)).collect::<Vec<_>>().join(" "))
}

/// Quotes a word for rsync's remote shell option, which rsync splits at spaces outside quotes.
fn quote_for_rsync(word: &str) -> String {
    match (word.contains([' ', '"', '\'']), word.contains('"')) {
        (false, _) => word.to_string(),
        (true, false) => format!("\"{word}\""),
        (true, true) => format!("'{word}'"),
    }
}

/// Returns the control socket's name, which is unique to the host and its options. It depends on
/// whether there is a password but not on the password itself, since the name is visible to others.
fn control_socket_name(host: &str, ssh: &Ssh, client: &str) -> String {
    let identity = (
        host,
        client,
        &ssh.address,
        ssh.port,
        &ssh.user,
        &ssh.key_file,
        ssh.password.is_some(),
        &ssh.args,
        ssh.host_key_checking,
    );
    let digest = Sha256::digest(format!("{identity:?}"));
    HEXLOWER.encode(&digest[..10])
}

/// Returns the private directory for control sockets.
fn control_socket_dir() -> Result<PathBuf> {
    let uid = rustix::process::getuid().as_raw();
    let variable =
        |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let candidates = [
        variable("XDG_RUNTIME_DIR").map(|dir| dir.join("engine")),
        variable("HOME").map(|dir| dir.join(".cache/engine/ssh")),
        Some(PathBuf::from(format!("/tmp/engine-{uid}"))),
    ];
    let mut error = Diagnostic::new(Kind::System, "no private directory for ssh's control sockets");
    for candidate in
        candidates.into_iter().flatten().filter(|dir| dir.as_os_str().len() <= MAX_SOCKET_DIR_LEN)
    {
        match ensure_private_dir(&candidate, uid) {
            Ok(()) => return Ok(candidate),
            Err(why) => error = error.note(format!("{}: {why}", candidate.display())),
        }
    }
    Err(Box::new(error.hint("make one of them a directory that you own, with mode 0700")))
}

/// Creates a directory that only its owner can access, or verifies and restricts an existing one.
fn ensure_private_dir(directory: &Path, uid: u32) -> Result<(), String> {
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)
        .map_err(|e| e.to_string())?;
    let metadata = std::fs::symlink_metadata(directory).map_err(|e| e.to_string())?;
    if !metadata.is_dir() || metadata.uid() != uid {
        return Err("not a directory that you own".to_owned());
    }
    if metadata.mode() & 0o077 != 0 {
        std::fs::set_permissions(directory, std::fs::Permissions::from_mode(0o700))
            .map_err(|e| e.to_string())?;
    }
    Ok(())
}

/// Takes an exclusive lock on `path`, held until the file is dropped. This stops other processes
/// from starting the same master: a second `ssh -M` on one socket would linger without a socket.
pub(super) async fn lock_file(path: PathBuf) -> Result<File> {
    let locked = tokio::task::spawn_blocking(move || {
        let file = File::options().create(true).append(true).open(&path)?;
        rustix::fs::flock(&file, rustix::fs::FlockOperation::LockExclusive)?;
        std::io::Result::Ok(file)
    });
    match locked.await {
        Ok(Ok(file)) => Ok(file),
        Ok(Err(e)) => Err(Box::new(
            Diagnostic::new(Kind::System, "cannot lock ssh's control socket").note(e.to_string()),
        )),
        Err(e) => Err(Box::new(
            Diagnostic::new(Kind::System, "cannot lock ssh's control socket").note(e.to_string()),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ssh() -> Ssh {
        Ssh {
            address: "10.0.0.1".into(),
            port: Some(2222),
            user: Some("deploy".into()),
            key_file: Some("~/.ssh/id".into()),
            password: None,
            args: vec!["-J".into(), "jump".into(), "-o".into(), "ProxyCommand=nc %h %p".into()],
            host_key_checking: true,
            timeout: Duration::from_secs(10),
        }
    }

    #[test]
    fn arguments_keep_their_order() {
        let line = |ssh: &Ssh| {
            master_arguments(ssh, Path::new("/run/ctl"), Some("aes128-ctr"))
                .iter()
                .map(|a| a.to_string_lossy().into_owned())
                .collect::<Vec<_>>()
                .join(" ")
        };
        assert_eq!(
            line(&ssh()),
            "-M -N -f -S /run/ctl -o ControlPersist=60s -o RemoteCommand=none -o BatchMode=yes -o ConnectTimeout=10 -p 2222 -i ~/.ssh/id -l deploy \
             -J jump -o ProxyCommand=nc %h %p -o ServerAliveInterval=15 -o Ciphers=aes128-ctr -- 10.0.0.1"
        );
        let open =
            line(&Ssh { host_key_checking: false, password: Some("s3cret".into()), ..ssh() });
        assert!(
            open.contains("-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"),
            "{open}"
        );
        assert!(open.contains("BatchMode=no") && !open.contains("s3cret"), "{open}");
    }

    #[test]
    fn other_programs_reach_the_host() {
        let line = remote_shell_command("web", &ssh(), "ssh", false).unwrap();
        assert_eq!(
            line,
            "ssh -S none -o RemoteCommand=none -o BatchMode=yes -o ConnectTimeout=10 -p 2222 -i ~/.ssh/id -l deploy -J jump \
             -o \"ProxyCommand=nc %h %p\" -o ServerAliveInterval=15"
        );
        assert!(
            remote_shell_command("web", &Ssh { address: "-x".into(), ..ssh() }, "ssh", false)
                .is_err()
        );
    }

    #[test]
    fn sockets_are_distinct() {
        let name = |host: &str, ssh: &Ssh| super::control_socket_name(host, ssh, "ssh");
        let base = name("web", &ssh());
        assert_eq!(base, name("web", &ssh()));
        assert_ne!(base, super::control_socket_name("web", &ssh(), "/opt/bin/ssh"));
        assert_ne!(base, name("db", &ssh()));
        assert_ne!(base, name("web", &Ssh { port: None, ..ssh() }));
        assert_ne!(base, name("web", &Ssh { args: vec![], ..ssh() }));
        assert_eq!(
            name("web", &Ssh { password: Some("a".into()), ..ssh() }),
            name("web", &Ssh { password: Some("b".into()), ..ssh() })
        );
    }

    #[test]
    fn socket_directory_is_private() {
        let dir = tempfile::tempdir().unwrap();
        let own = rustix::process::getuid().as_raw();
        let directory = dir.path().join("a/b");
        ensure_private_dir(&directory, own).unwrap();
        std::fs::set_permissions(&directory, std::fs::Permissions::from_mode(0o755)).unwrap();
        ensure_private_dir(&directory, own).unwrap();
        assert_eq!(std::fs::metadata(&directory).unwrap().mode() & 0o777, 0o700);
        let link = dir.path().join("link");
        std::os::unix::fs::symlink(&directory, &link).unwrap();
        assert!(ensure_private_dir(&link, own).is_err());
        assert!(ensure_private_dir(&directory, own + 1).is_err());
    }
}
