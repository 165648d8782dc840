//! Starts the agent on a host with a one-line shell script that finds or receives the agent and
//! then executes it.

mod script;

use super::agent_log;
use super::escalation::Escalation;
use super::launcher::Launcher;
use super::shell::Shell;
use crate::program::Program;
use crate::startup::executable::{Executable, UploadFormat};
use formats::sealed_stream::{self, KeyPair};
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::wire::RunIdentity;
pub(crate) use script::{AgentLocation, SHARED_DIR, SYSTEM_PATH};
use script::{arguments, script};
use std::path::Path;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::UnixStream;
use transport::{Become, Channel, ExitCodeFuture, STDERR_TAIL_BYTES, StartError, Tail, Transport};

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
    /// Set if the agent was offered encryption. Its output then starts with the reply.
    pub(crate) offered_keys: Option<KeyPair>,
}

/// Starts the agent over a transport, as the login user or another. `claim` identifies the run for
/// which the agent locks the host, if the run changes hosts.
pub(crate) async fn start(
    location: AgentLocation,
    launcher: &Launcher<'_>,
    user: Option<&Become>,
    claim: Option<&RunIdentity>,
) -> Result<AgentProcess, StartError> {
    let (host, transport, program) =
        (launcher.host(), launcher.transport, &launcher.shared.program);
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
            offered_keys: None,
        });
    }
    if let (Transport::Socket(path), None) = (transport, user) {
        return Ok(connect_to_socket(host, path).await?);
    }
    start_from(location, launcher, user, claim).await
}

/// Installs the agent where every user on the host can run it. `root` specifies how to become root,
/// unless the login user is root.
pub(crate) async fn install_for_all_users(
    launcher: &Launcher<'_>,
    root: Option<&Become>,
) -> Result<()> {
    // The agent has no work to do and exits as soon as it is dropped.
    match start_from(AgentLocation::Shared, launcher, root, None).await {
        Err(StartError::NoDirectory(_)) => Err(Box::new(Diagnostic::new(
            Kind::Unreachable,
            "it is full, read-only or mounted `noexec`",
        ))),
        result => Ok(result.map(drop)?),
    }
}

/// Runs the bootstrap script, which finds or uploads the agent at `location`, and returns the
/// running agent. Retries with another compression, agent or directory, if that may help.
async fn start_from(
    mut location: AgentLocation,
    launcher: &Launcher<'_>,
    user: Option<&Become>,
    claim: Option<String>,
) -> Result<AgentProcess, StartError> {
    let (host, program) = (launcher.host(), &launcher.shared.program);
    let escalation = user.map(|user| Escalation::new(host, user)).transpose()?;
    let offered_keys = escalation.filter(Escalation::may_run_sudo).map(|_| KeyPair::generate());
    let offered_keys = offered_keys
        .transpose()
        .map_err(|error| Box::new(Diagnostic::new(Kind::System, error.to_string())))?;
    let public_key = offered_keys.as_ref().map(KeyPair::argument);
    let mut arguments = arguments(claim.as_deref());
    arguments.extend(public_key.iter().flat_map(|key| [sealed_stream::FLAG, key.as_str()]));
    let all_formats = if matches!(launcher.transport, Transport::Ssh(_) | Transport::Bus(_)) {
        UploadFormat::ALL.to_vec()
    } else {
        Vec::new()
    };
    let (mut formats, mut tried_other_platform) = (all_formats.clone(), false);
    loop {
        let bootstrap_script = script(
            &program.agents().await?,
            &formats,
            &arguments,
            location,
            program.fallback_dir_of(host).as_deref(),
        );
        tracing::debug!(
            host,
            become_user = user.map(|user| user.user.as_str()),
            ?location,
            "starting the agent"
        );
        let (shell, message) =
            launcher.launch(user, &bootstrap_script, agent_log::capture_stderr).await?;
        match drive_bootstrap(shell, message, program).await {
            // Retry once with the agent that was found for this platform.
            Ok(StartOutcome::OtherPlatform(uname)) if !tried_other_platform => {
                program.load_agent_for(host, &uname)?;
                tried_other_platform = true;
            }
            Ok(StartOutcome::NoDirectory(error)) => return Err(StartError::NoDirectory(error)),
            received => match received?.started_or_drop_compression(&mut formats) {
                Ok(Some(started)) => return Ok(AgentProcess { offered_keys, ..started }),
                Ok(None) => {}
                Err(_) if location == AgentLocation::HomeLast => {
                    (formats, location) = (all_formats.clone(), AgentLocation::Home)
                }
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
        stdout: Box::new(stdout),
        stderr_tail,
        exit_code: Box::pin(async { 0 }),
        full_agent: None,
        offered_keys: None,
    })
}

/// Drives the bootstrap script from its first message, `answer`, until it has executed the agent.
async fn drive_bootstrap(
    mut session: Shell<'_>,
    mut answer: String,
    program: &Program,
) -> Result<StartOutcome> {
    let (host, mut uploaded_form) = (session.host, None);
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
        answer = upload_agent(&mut session, agent.compressed(form).await?).await?;
        uploaded_form = Some(form);
    }
    if let Some(uname) = answer.strip_prefix("machine ") {
        return Ok(StartOutcome::OtherPlatform(uname.to_owned()));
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
    let Shell { stdin, stdout, stderr_tail, exit_code, .. } = session;
    Ok(StartOutcome::Started(AgentProcess {
        stdin,
        stdout: Box::new(stdout),
        stderr_tail,
        exit_code,
        full_agent,
        offered_keys: None,
    }))
}

/// Uploads the agent and returns the script's next message. The script requests each chunk;
/// otherwise sshd would buffer the data not yet decompressed, and copy that buffer for every packet.
async fn upload_agent(shell: &mut Shell<'_>, bytes: &[u8]) -> Result<String> {
    for chunk in bytes.chunks(UPLOAD_CHUNK_BYTES).chain([&[][..]]) {
        write_chunk(&mut shell.stdin, chunk).await;
        let answer = shell.read_message().await?;
        if answer != "more" {
            return Ok(answer);
        }
    }
    shell.read_message().await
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

/// Converts the script's failure message to an error.
fn script_error(host: &str, answer: &str, stderr_tail: &Tail) -> Diagnostic {
    let error = match answer {
        "nowhere" => Diagnostic::new(Kind::Unreachable, format!("{host} has no usable directory for the agent"))
            .note("tried the user's cache directory, `ansible_remote_tmp`, /var/tmp, /tmp and /dev/shm: each is missing, full, mounted `noexec` or owned by another user")
            .hint("ask an administrator for a directory in which this user may write and run programs, and set `ansible_remote_tmp` to it"),
        _ => Diagnostic::new(Kind::Unreachable, format!("the agent upload was incomplete on {host}"))
            .hint("is the disk full? check `df -h ~/.cache /var/tmp` on the host"),
    };
    stderr_tail.last_lines().into_iter().fold(error, Diagnostic::note)
}

#[cfg(test)]
mod tests;
