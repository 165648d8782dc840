//! Starts the agent on a host with a one-line shell script that finds or receives the agent and
//! then executes it.

mod script;

use super::agent_log;
use crate::escalation;
use crate::escalation::Escalation;
use crate::program::Program;
use crate::startup::executable::{Executable, UploadFormat};
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::messages::RunIdentity;
use script::{AgentLocation, arguments, script};
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use transport::{
    Become, Channel, ExitCodeFuture, STDERR_TAIL_BYTES, StartError, Tail, Transport,
    connection_lost_error,
};

/// Marks the output lines meant for the controller. Anything else that a login shell prints is
/// ignored.
pub(crate) const MARK: &str = "ENGINE-AGENT ";
/// The timeout for the login shell, `sudo` and its PAM modules.
const START_TIMEOUT: Duration = Duration::from_secs(120);
/// The timeout for a login shell to start running the script. It never does if its profile waits
/// for input.
const LOGIN_SHELL_TIMEOUT: Duration = Duration::from_secs(20);
/// The script's first message.
const STARTED_MESSAGE: &str = "begun";
/// The agent is uploaded in chunks of this size.
const UPLOAD_CHUNK_BYTES: usize = 1 << 20;

/// The streams of a running agent.
pub(crate) struct AgentProcess {
    pub(crate) stdin: Box<dyn AsyncWrite + Send + Unpin>,
    pub(crate) stdout: Box<dyn AsyncRead + Send + Unpin>,
    pub(crate) stderr_tail: Tail,
    pub(crate) exit_code: ExitCodeFuture,
    /// The full agent, to send if a core agent requests it.
    pub(crate) full_agent: Option<Arc<Executable>>,
}

/// Starts the agent over a transport, as the login user or another. `claim` identifies the run for
/// which the agent locks the host, if the run changes hosts.
pub(crate) async fn start(
    host: &str,
    transport: &Transport,
    program: &Program,
    user: Option<&Become>,
    claim: Option<&RunIdentity>,
) -> Result<AgentProcess, StartError> {
    let claim = claim.map(RunIdentity::encode);
    if let (Transport::Local, None) = (transport, user) {
        let channel =
            Channel::spawn_local(&program.file, &program.path, &arguments(claim.as_deref()))
                .map_err(|e| transport::cannot_start_error(&program.path.to_string_lossy(), &e))?;
        let Channel { stdin, stdout, stderr, exit_code } = channel;
        return Ok(AgentProcess {
            stdin,
            stdout,
            stderr_tail: agent_log::capture_stderr(host, stderr),
            exit_code,
            full_agent: None,
        });
    }
    if let (Transport::Socket(path), None) = (transport, user) {
        return Ok(connect_to_socket(host, path).await?);
    }
    start_from(AgentLocation::Home, host, transport, program, user, claim).await
}

/// Installs the agent where every user on the host can run it. `root` specifies how to become root,
/// unless the login user is root.
pub(crate) async fn install_for_all_users(
    host: &str,
    transport: &Transport,
    program: &Program,
    root: Option<&Become>,
) -> Result<(), StartError> {
    // The agent has no work to do and exits as soon as it is dropped.
    start_from(AgentLocation::Shared, host, transport, program, root, None).await.map(drop)
}

/// Runs the bootstrap script, which finds or uploads the agent at `location`, and returns the
/// running agent. Retries with a terminal, or with another compression, agent or directory, if that
/// may help.
async fn start_from(
    mut location: AgentLocation,
    host: &str,
    transport: &Transport,
    program: &Program,
    user: Option<&Become>,
    claim: Option<String>,
) -> Result<AgentProcess, StartError> {
    let all_formats = if matches!(transport, Transport::Ssh(_) | Transport::Bus(_)) {
        UploadFormat::ALL.to_vec()
    } else {
        Vec::new()
    };
    let (mut formats, mut terminal, mut tried_other_platform) = (all_formats.clone(), false, false);
    loop {
        let bootstrap_script = script(
            &program.agents().await?,
            &formats,
            claim.as_deref(),
            location,
            program.fallback_dir_of(host).as_deref(),
        );
        let escalation = user.map(|user| Escalation::new(host, user)).transpose()?;
        let escalation = escalation
            .map(|escalation| if terminal { escalation.with_terminal() } else { escalation });
        let line = escalation.as_ref().map_or_else(
            || bootstrap_script.clone(),
            |escalation| escalation.wrap_with_user_check(&bootstrap_script, MARK),
        );
        let line = format!("echo; echo \"{MARK}{STARTED_MESSAGE}\"; {line}");
        let wants_terminal = |error: &Diagnostic| {
            escalation.as_ref().is_some_and(|escalation| escalation.wants_terminal(error))
        };
        tracing::debug!(
            host,
            become_user = user.map(|user| user.user.as_str()),
            ?location,
            terminal,
            "starting the agent"
        );
        match drive_bootstrap(
            host,
            transport.start(host, &line).await?,
            program,
            escalation.clone(),
            transport.wait_until_unresponsive(),
        )
        .await
        {
            Err(error) if wants_terminal(&error) => terminal = true,
            // Retry once with the agent that was found for this platform.
            Ok(StartOutcome::OtherPlatform(uname)) if !tried_other_platform => {
                program.load_agent_for(host, &uname)?;
                tried_other_platform = true;
            }
            Ok(StartOutcome::NoDirectory(error)) => return Err(StartError::NoDirectory(error)),
            received => match received?.started_or_drop_compression(&mut formats) {
                Ok(Some(started)) => return Ok(started),
                Ok(None) => {}
                // The user may have no room in the home directory, even if the disk has free space.
                Err(_) if location == AgentLocation::Home => {
                    (formats, location) = (all_formats.clone(), AgentLocation::TempDir)
                }
                Err(error) => return Err(error.into()),
            },
        }
    }
}

/// The outcome of one attempt to start the agent.
enum StartOutcome {
    Started(AgentProcess),
    /// The agent arrived corrupted in this compression format.
    UploadCorrupt(UploadFormat, Box<Diagnostic>),
    /// No loaded agent matches the host. Holds the output of `uname -sm`.
    OtherPlatform(String),
    /// The user has no directory from which programs can run.
    NoDirectory(Box<Diagnostic>),
}

impl StartOutcome {
    /// Returns the running agent, or `None` to retry after removing the failed compression format
    /// from `forms`: the host's decompressor may be an unrelated program with the same name.
    fn started_or_drop_compression(
        self,
        forms: &mut Vec<UploadFormat>,
    ) -> Result<Option<AgentProcess>> {
        match self {
            StartOutcome::Started(started) => Ok(Some(started)),
            StartOutcome::UploadCorrupt(form, _) if forms.contains(&form) => {
                forms.retain(|other| *other != form);
                Ok(None)
            }
            StartOutcome::UploadCorrupt(_, error) | StartOutcome::NoDirectory(error) => Err(error),
            StartOutcome::OtherPlatform(uname) => Err(Box::new(Diagnostic::new(
                Kind::Unreachable,
                format!("no agent supports the platform `{uname}`"),
            ))),
        }
    }
}

/// Connects to an agent that listens on a Unix socket.
async fn connect_to_socket(host: &str, path: &Path) -> Result<AgentProcess> {
    let stream = UnixStream::connect(path).await.map_err(|e| {
        let error = Diagnostic::new(
            Kind::Unreachable,
            format!("cannot connect to the agent for {host} at {}", path.display()),
        );
        Box::new(
            error
                .note(e.to_string())
                .hint("a systemd socket with `Accept=yes` starts `engine agent` there"),
        )
    })?;
    let (stdout, stdin) = stream.into_split();
    let stderr_tail = Tail::follow(tokio::io::empty(), STDERR_TAIL_BYTES);
    Ok(AgentProcess {
        stdin: Box::new(stdin),
        stdout: Box::new(BufReader::new(stdout)),
        stderr_tail,
        exit_code: Box::pin(async { 0 }),
        full_agent: None,
    })
}

/// Drives the bootstrap script until it has executed the agent. `silence` completes if the host
/// stops responding.
async fn drive_bootstrap(
    host: &str,
    channel: Channel,
    program: &Program,
    escalation: Option<Escalation>,
    silence: impl Future<Output = ()>,
) -> Result<StartOutcome> {
    let Channel { mut stdin, stdout, stderr, exit_code } = channel;
    let (stdout, stderr_tail) = (BufReader::new(stdout), agent_log::capture_stderr(host, stderr));
    let mut session = BootstrapSession {
        host,
        stdout,
        stderr_tail,
        unexpected_lines: Vec::new(),
        escalation,
        exit_code: Some(exit_code),
        shell_started: false,
    };
    let first_answer = tokio::select! {
        first_answer = session.read_message(&mut stdin) => first_answer?,
        () = silence => return Err(Box::new(connection_lost_error(host).note("the host stopped responding"))),
    };
    let (mut answer, mut uploaded_form) = (first_answer, None);
    let agents = program.agents().await?;
    let agent_for = |machine: &str| {
        agents.iter().map(|(agent, _)| agent).find(|agent| agent.machine.name == machine)
    };
    if let ["need", form, machine, part] = answer.split(' ').collect::<Vec<_>>()[..]
        && let Some(agent) = agent_for(machine)
    {
        let form = UploadFormat::ALL
            .into_iter()
            .find(|candidate| candidate.name() == form)
            .unwrap_or(UploadFormat::Raw);
        let agent = agent.core.as_deref().filter(|_| part == "core").unwrap_or(agent);
        tracing::debug!(host, machine, part, compression = form.name(), "uploading the agent");
        answer = session.upload_agent(&mut stdin, agent.compressed(form).await?).await?;
        uploaded_form = Some(form);
    }
    if let Some(uname) = answer.strip_prefix("machine ") {
        return Ok(StartOutcome::OtherPlatform(uname.to_owned()));
    }
    if answer == escalation::NO_SUCH_USER
        && let Some(escalation) = &session.escalation
    {
        return Err(Box::new(escalation.unknown_user_error()));
    }
    let Some(machine) = answer.strip_prefix("have ") else {
        session.stderr_tail.wait_for_eof().await;
        let error = Box::new(script_error(host, &answer, &session.stderr_tail));
        return match uploaded_form {
            Some(form) if answer == "broken" => Ok(StartOutcome::UploadCorrupt(form, error)),
            _ if answer == "nowhere" => Ok(StartOutcome::NoDirectory(error)),
            _ => Err(error),
        };
    };
    let full_agent = agent_for(machine).cloned();
    let exit_code = session.exit_code.take().unwrap_or_else(|| Box::pin(async { 255 }));
    Ok(StartOutcome::Started(AgentProcess {
        stdin,
        stdout: Box::new(session.stdout),
        stderr_tail: session.stderr_tail,
        exit_code,
        full_agent,
    }))
}

/// A bootstrap script that is running on a host.
struct BootstrapSession<'a> {
    host: &'a str,
    stdout: BufReader<Box<dyn AsyncRead + Send + Unpin>>,
    stderr_tail: Tail,
    unexpected_lines: Vec<String>,
    escalation: Option<Escalation>,
    exit_code: Option<ExitCodeFuture>,
    /// True once the login shell has started running the script.
    shell_started: bool,
}

impl BootstrapSession<'_> {
    /// Uploads the agent and returns the script's next message. The script requests each chunk;
    /// otherwise sshd would buffer the data not yet decompressed, and copy that buffer for every
    /// packet.
    async fn upload_agent(
        &mut self,
        stdin: &mut (impl AsyncWrite + Unpin),
        bytes: &[u8],
    ) -> Result<String> {
        for chunk in bytes.chunks(UPLOAD_CHUNK_BYTES).chain([&[][..]]) {
            write_chunk(stdin, chunk).await;
            let answer = self.read_message(stdin).await?;
            if answer != "more" {
                return Ok(answer);
            }
        }
        self.read_message(stdin).await
    }

    /// Returns the error for a login shell that never started running the script.
    fn shell_not_started_error(&mut self) -> Diagnostic {
        let error = Diagnostic::new(
            Kind::Unreachable,
            format!("the login shell on {} never starts running commands", self.host),
        );
        let error = self
            .stderr_tail
            .last_lines()
            .into_iter()
            .chain(self.unexpected_lines.drain(..))
            .fold(error, Diagnostic::note);
        error.note(format!("waited for {} seconds", LOGIN_SHELL_TIMEOUT.as_secs())).hint(
            "something in ~/.bashrc, ~/.profile, ~/.ssh/rc or another startup file of the user waits for input or never finishes: \
             run it only in interactive shells",
        )
    }

    /// Reads the script's next message, answering any password prompts.
    async fn read_message(&mut self, stdin: &mut (impl AsyncWrite + Unpin)) -> Result<String> {
        loop {
            match self.next_marked_line(stdin).await? {
                Some(answer) if answer == STARTED_MESSAGE => self.shell_started = true,
                Some(answer) => return Ok(answer),
                None => return Err(Box::new(self.early_exit_error().await)),
            }
        }
    }

    /// Reads the script's next marked line, answering password prompts; `None` at the end of its
    /// output. Fails on a timeout.
    async fn next_marked_line(
        &mut self,
        stdin: &mut (impl AsyncWrite + Unpin),
    ) -> Result<Option<String>> {
        let stderr_tail = self.stderr_tail.clone();
        let timeout = if self.shell_started { START_TIMEOUT } else { LOGIN_SHELL_TIMEOUT };
        {
            let mut marked = pin!(read_marked_line(&mut self.stdout, &mut self.unexpected_lines));
            let mut deadline = pin!(tokio::time::sleep(timeout));
            loop {
                tokio::select! {
                    marked_line = &mut marked => return Ok(marked_line),
                    prompted = escalation::wait_for_prompt(self.escalation.as_mut(), &stderr_tail) => prompted?.write_password(stdin).await,
                    () = &mut deadline => break,
                }
            }
        }
        if !self.shell_started {
            return Err(Box::new(self.shell_not_started_error()));
        }
        let error = Diagnostic::new(
            Kind::Unreachable,
            format!(
                "{} did not start the agent within {} seconds",
                self.host,
                START_TIMEOUT.as_secs()
            ),
        );
        Err(Box::new(stderr_tail.last_lines().into_iter().fold(error, Diagnostic::note)))
    }

    /// Returns the error that explains why the script ended without a message, from its exit code
    /// and stderr.
    async fn early_exit_error(&mut self) -> Diagnostic {
        self.stderr_tail.wait_for_eof().await;
        let code = match self.exit_code.take() {
            Some(ending) => {
                tokio::time::timeout(Duration::from_secs(2), ending).await.unwrap_or(255)
            }
            None => 255,
        };
        let text = self.stderr_tail.text();
        if let Some(escalation) = &self.escalation {
            return escalation.escalation_error(
                &text,
                std::mem::take(&mut self.unexpected_lines),
                code,
            );
        }
        let mut error = if code == 255 {
            connection_lost_error(self.host)
        } else {
            Diagnostic::new(Kind::Unreachable, format!("{} does not run shell commands", self.host))
                .note(format!("`sh` ended with exit code {code}"))
                .hint("check that the user has a real login shell, and that its startup files do not interfere with `ssh host sh`")
        };
        for line in self.stderr_tail.last_lines().into_iter().chain(self.unexpected_lines.drain(..))
        {
            error = error.note(line);
        }
        error
    }
}

/// Writes a chunk after a line with its length. Ignores errors, as the host's output then ends.
async fn write_chunk(stdin: &mut (impl AsyncWrite + Unpin), chunk: &[u8]) {
    let length = format!("{}\n", chunk.len());
    let _ = async {
        stdin.write_all(length.as_bytes()).await?;
        stdin.write_all(chunk).await?;
        stdin.flush().await
    }
    .await;
}

/// Returns the next line that starts with `MARK`, without that prefix; `None` at end of input.
/// Collects up to five other lines in `unexpected_lines`.
async fn read_marked_line(
    reader: &mut BufReader<impl AsyncRead + Unpin>,
    unexpected_lines: &mut Vec<String>,
) -> Option<String> {
    loop {
        let mut line = Vec::new();
        // Limit the line length, so that a host cannot exhaust the controller's memory.
        let length = reader.take(64 << 10).read_until(b'\n', &mut line).await.ok()?;
        if length == 0 {
            return None;
        }
        let line = String::from_utf8_lossy(&line);
        match line.strip_prefix(MARK) {
            Some(rest) => return Some(rest.trim().to_owned()),
            None if unexpected_lines.len() < 5 && !line.trim().is_empty() => {
                unexpected_lines.push(line.trim().to_owned())
            }
            None => {}
        }
    }
}

/// Converts the script's failure message to an error.
fn script_error(host: &str, answer: &str, stderr_tail: &Tail) -> Diagnostic {
    let error = match answer {
        "nowhere" => Diagnostic::new(Kind::Unreachable, format!("{host} has no usable directory for the agent"))
            .note("tried the user's cache directory, `ansible_remote_tmp`, /var/tmp, /tmp and /dev/shm: each is missing, full, mounted `noexec` or owned by another user")
            .hint("make ~/.cache/engine a directory owned by the user, on a file system without `noexec`"),
        _ => Diagnostic::new(Kind::Unreachable, format!("the agent upload was incomplete on {host}"))
            .hint("is the disk full? check `df -h ~/.cache /var/tmp` on the host"),
    };
    stderr_tail.last_lines().into_iter().fold(error, Diagnostic::note)
}

#[cfg(test)]
mod tests;
