//! The bus worker: connects to hosts on behalf of controllers, starts commands on them and relays
//! their streams.

use super::chunks::ReceivedChunks;
use super::client::BusAddress;
use super::keys::{KeyPair, NOISE_PATTERN, NamedKey, subject_token, validate_name};
use super::messages::{
    Features, FromWorker, Hello, HelloReply, PROTOCOL_VERSION, Stream, ToWorker, WorkerError,
    decode, encode, tunnel_subjects,
};
use super::streams::STREAM_WINDOW_BYTES;
use super::tunnel::{MAX_CHUNK_BYTES, Tunnel, Uplink};
use crate::{Channel, Connection, ConnectionKind, Transport, raise_open_file_limit};
use async_nats::{Message, Subscriber};
use base64::prelude::{BASE64_STANDARD, Engine};
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use snow::HandshakeState;
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{Notify, Semaphore, mpsc};
use tokio::task::JoinHandle;

/// The maximum number of connections that a worker opens concurrently.
const MAX_CONCURRENT_CONNECTS: usize = 32;
/// The number of hosts that the open file limit is raised for, if the system allows it.
const MAX_HOSTS: usize = 100_000;

/// The hosts that a worker serves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServedHosts {
    /// The SSH hosts that controllers send to it.
    OverSsh,
    /// Only the machine that the worker runs on.
    ThisHost,
}

/// A worker's configuration.
#[derive(Debug, Clone)]
pub struct WorkerOptions {
    /// The bus.
    pub address: BusAddress,
    /// The worker's name, under which controllers trust its key.
    pub name: String,
    /// The hosts that the worker serves.
    pub served_hosts: ServedHosts,
}

/// Worker state shared by all its tunnels.
struct Worker {
    name: String,
    served_hosts: ServedHosts,
    key: KeyPair,
    address: BusAddress,
    uplink: Uplink,
    /// This program's path, used as ssh's askpass helper.
    askpass_program: PathBuf,
    connect_permits: Semaphore,
}

/// Serves controllers until the bus connection is permanently lost. `ready` is called once the
/// worker is reachable.
///
/// # Errors
/// There is no key, no controller is trusted, or the bus rejects this machine.
pub async fn serve(options: WorkerOptions, ready: impl FnOnce()) -> Result<()> {
    let serving = start_worker(options).await?;
    ready();
    serving.await
}

/// Connects to the bus and subscribes. Returns the future that then answers controllers.
fn start_worker(
    options: WorkerOptions,
) -> BoxFuture<'static, Result<BoxFuture<'static, Result<()>>>> {
    Box::pin(async move {
        validate_name(&options.name)?;
        raise_open_file_limit(MAX_HOSTS);
        let directory = options.address.folder.clone();
        let key = directory.read_key_pair()?;
        directory.trusted_controllers()?;
        let client = options.address.connect(&options.name).await?;
        let subscribe_error = |e: async_nats::SubscribeError| {
            Box::new(
                Diagnostic::new(Kind::System, "the message bus rejected this worker")
                    .note(e.to_string()),
            )
        };
        let handshakes = client
            .subscribe(format!("engine.worker.{}", subject_token(&options.name)))
            .await
            .map_err(subscribe_error)?;
        let askpass_program = std::env::current_exe().unwrap_or_default();
        let worker = Arc::new(Worker {
            name: options.name,
            served_hosts: options.served_hosts,
            key,
            address: options.address,
            uplink: Uplink::new(client),
            askpass_program,
            connect_permits: Semaphore::new(MAX_CONCURRENT_CONNECTS),
        });
        // Flush, so that the broker has registered the subscriptions.
        let _ = worker.uplink.client.flush().await;
        Ok(worker.answer_controllers(handshakes).boxed())
    })
}

impl Worker {
    /// Answers handshakes until the bus connection closes.
    async fn answer_controllers(self: Arc<Self>, mut handshakes: Subscriber) -> Result<()> {
        while let Some(hello) = handshakes.next().await {
            tokio::spawn(self.clone().answer_handshake(hello));
        }
        Err(Box::new(Diagnostic::new(Kind::System, "the connection to the message bus was closed")))
    }

    /// Answers a controller's handshake, and serves the controller if it is trusted.
    async fn answer_handshake(self: Arc<Self>, hello: Message) {
        let Some(reply) = hello.reply else { return };
        let accepted = self.accept(&hello.payload);
        tracing::debug!(refusal = accepted.as_ref().err(), "a controller requested a tunnel");
        let (welcome, session) = match accepted {
            Ok((subjects, noise, handshake)) => {
                (HelloReply::Accepted(noise), Some((subjects, handshake)))
            }
            Err(why) => (HelloReply::Refused(why), None),
        };
        let Some(([receive_subject, send_subject], handshake)) = session else {
            let _ = self.uplink.client.publish(reply, encode(&welcome).into()).await;
            return;
        };
        // Subscribe before replying, so that no message is missed.
        let Ok(inbox) = self.uplink.client.subscribe(receive_subject.clone()).await else { return };
        if self.uplink.client.publish(reply, encode(&welcome).into()).await.is_err() {
            return;
        }
        if let Ok((tunnel, messages)) =
            Tunnel::open(self.uplink.clone(), handshake, inbox, send_subject, receive_subject)
        {
            ControllerSession::new(self, tunnel).listen(messages).await;
        }
    }

    /// Verifies a controller's handshake. Trust depends only on the key that Noise authenticates.
    /// Returns the tunnel's subjects, the handshake reply and the handshake state, or the reason for
    /// rejection.
    fn accept(&self, payload: &[u8]) -> Result<([String; 2], Vec<u8>, HandshakeState), String> {
        let hello: Hello = decode(payload).ok_or("it cannot parse this controller's handshake")?;
        if hello.protocol != PROTOCOL_VERSION {
            return Err(format!(
                "it uses protocol version {PROTOCOL_VERSION}, but this controller uses version {}: use the same `engine`",
                hello.protocol
            ));
        }
        if hello.id.len() != 32 || !hello.id.bytes().all(|b| b.is_ascii_hexdigit()) {
            return Err("it cannot parse this controller's handshake".into());
        }
        let handshake_error = |e: snow::Error| {
            format!(
                "it cannot decrypt the handshake ({e}): does this controller have its current key?"
            )
        };
        let builder = snow::Builder::new(NOISE_PATTERN.parse().map_err(handshake_error)?);
        let keyed_builder = builder
            .local_private_key(&self.key.private)
            .and_then(|b| b.prologue(hello.id.as_bytes()));
        let mut handshake =
            keyed_builder.and_then(snow::Builder::build_responder).map_err(handshake_error)?;
        let mut empty_payload = vec![0; hello.noise.len()];
        handshake.read_message(&hello.noise, &mut empty_payload).map_err(handshake_error)?;
        let key = handshake.get_remote_static().unwrap_or_default().to_vec();
        // Reread the file each time, so that removing a key revokes it for new connections.
        let trusted = self.address.folder.trusted_controllers().map_err(|e| e.summary.clone())?;
        if !trusted.iter().any(|line: &NamedKey| line.key == key) {
            return Err(format!(
                "it does not trust this controller: {} is not in its file `controllers`",
                BASE64_STANDARD.encode(&key)
            ));
        }
        let mut noise = vec![0; 1024];
        let features =
            encode(&Features { tests_new_connections: true, names_subject: hello.names_subject });
        let length = handshake.write_message(&features, &mut noise).map_err(handshake_error)?;
        noise.truncate(length);
        Ok((
            tunnel_subjects(&hello.id, hello.names_subject.then_some(&self.name)),
            noise,
            handshake,
        ))
    }

    /// Connects to a host, if this worker serves it.
    async fn connect(&self, connection: &Connection) -> Result<Transport> {
        match (&self.served_hosts, &connection.kind) {
            (ServedHosts::OverSsh, ConnectionKind::Ssh(_) | ConnectionKind::SshClient(..)) => {
                // The semaphore stays open for as long as the worker runs.
                let _permit = self.connect_permits.acquire().await;
                Transport::open(connection, &self.askpass_program).await
            }
            (ServedHosts::ThisHost, ConnectionKind::Bus(host)) => {
                if host.needs_new_connection() {
                    self.test_new_connection(&connection.host).await?;
                }
                Ok(Transport::Local)
            }
            _ => Err(Box::new(Diagnostic::new(
                Kind::Unreachable,
                format!("`{}` does not serve {}", self.name, connection.host),
            ))),
        }
    }

    /// Logs in to the bus as this process would after a restart. The existing connection survives
    /// most changes to firewalls, so it proves nothing.
    async fn test_new_connection(&self, host: &str) -> Result<()> {
        self.address.connect(&self.name).await.map(drop).map_err(|cause| {
            let summary = format!("{host} cannot open a new connection to the message bus");
            let error = Diagnostic::new(Kind::Unreachable, summary).note(cause.summary.clone());
            Box::new(cause.notes.iter().cloned().fold(error, Diagnostic::note))
        })
    }
}

/// A worker's session with one controller.
struct ControllerSession {
    worker: Arc<Worker>,
    tunnel: Arc<Tunnel>,
    routes: Mutex<HashMap<u32, Arc<HostConnection>>>,
    channels: Mutex<HashMap<u32, RunningCommand>>,
}

/// An open connection to a host.
struct HostConnection {
    connection: Connection,
    transport: tokio::sync::Mutex<Transport>,
}

/// The controller's handles to a command running on a host.
struct RunningCommand {
    input: Option<mpsc::UnboundedSender<Vec<u8>>>,
    /// The flow-control windows for stdout and stderr.
    send_windows: [Arc<Semaphore>; 2],
}

impl ControllerSession {
    fn new(worker: Arc<Worker>, tunnel: Arc<Tunnel>) -> Arc<ControllerSession> {
        Arc::new(ControllerSession {
            worker,
            tunnel,
            routes: Mutex::default(),
            channels: Mutex::default(),
        })
    }

    /// Handles the controller's messages until it leaves or the tunnel closes.
    async fn listen(self: Arc<Self>, mut messages: mpsc::UnboundedReceiver<Vec<u8>>) {
        let mut received_chunks = ReceivedChunks::default();
        let mut closing: HashMap<Connection, JoinHandle<()>> = HashMap::new();
        while let Some(message) = messages.recv().await {
            match decode(&message) {
                Some(ToWorker::Connect { route, connection }) => {
                    let previous = closing.remove(&*connection);
                    tokio::spawn(self.clone().open_route(route, *connection, previous));
                }
                Some(ToWorker::Start { route, channel, script }) => {
                    // Input may arrive before the command has started.
                    let (input, chunks) = mpsc::unbounded_channel();
                    let send_windows =
                        [(); 2].map(|()| Arc::new(Semaphore::new(STREAM_WINDOW_BYTES)));
                    lock(&self.channels).insert(
                        channel,
                        RunningCommand { input: Some(input), send_windows: send_windows.clone() },
                    );
                    tokio::spawn(self.clone().run_script(
                        route,
                        channel,
                        script,
                        chunks,
                        send_windows,
                    ));
                }
                Some(ToWorker::Input { channel, piece }) => {
                    let Some(data) = received_chunks.resolve(piece) else { break };
                    if let Some(input) = lock(&self.channels)
                        .get(&channel)
                        .and_then(|program| program.input.as_ref())
                    {
                        // The command may have exited.
                        let _ = input.send(data);
                    }
                }
                Some(ToWorker::InputEnd { channel }) => {
                    lock(&self.channels)
                        .get_mut(&channel)
                        .into_iter()
                        .for_each(|program| program.input = None);
                }
                Some(ToWorker::Credit { channel, stream, bytes }) => {
                    let channels = lock(&self.channels);
                    channels.get(&channel).into_iter().for_each(|program| {
                        program.send_windows[stream as usize].add_permits(bytes as usize)
                    });
                }
                Some(ToWorker::Disconnect { route }) => {
                    if let Some(host_connection) = lock(&self.routes).remove(&route) {
                        let connection = host_connection.connection.clone();
                        let shutdown = async move {
                            host_connection.transport.lock().await.disconnect().await
                        };
                        closing.insert(connection, tokio::spawn(shutdown));
                    }
                }
                Some(ToWorker::EndSession) | None => break,
            }
        }
        self.tunnel.close();
        // Closing stdin is how commands on the hosts notice the end of the session.
        lock(&self.channels).clear();
    }

    /// Sends a message to the controller. Returns false if the tunnel is closed.
    async fn send_to_controller(&self, message: &FromWorker) -> bool {
        self.tunnel.send(&encode(message)).await
    }

    /// Sends the controller the outcome of the `Connect` or `Start` request with this number.
    async fn send_outcome(&self, number: u32, result: Result<()>) {
        let worker_error = result.err().map(|error| WorkerError::of(&error));
        self.send_to_controller(&FromWorker::Reply { number, error: worker_error }).await;
    }

    /// Connects to a host, stores the connection under `route`, and reports the outcome to the
    /// controller. `previous` is the task that closes an earlier connection to the host.
    async fn open_route(
        self: Arc<Self>,
        route: u32,
        connection: Connection,
        previous: Option<JoinHandle<()>>,
    ) {
        // Otherwise the old ssh master would be reused, and then closed.
        if let Some(previous) = previous {
            let _ = previous.await;
        }
        let opened = self.worker.connect(&connection).await.map(|transport| {
            lock(&self.routes).insert(
                route,
                Arc::new(HostConnection {
                    connection,
                    transport: tokio::sync::Mutex::new(transport),
                }),
            );
        });
        self.send_outcome(route, opened).await;
    }

    /// Runs a script on the host of `route`, relays its streams to and from the controller, and
    /// reports its exit code (255 if the connection is lost).
    async fn run_script(
        self: Arc<Self>,
        route: u32,
        channel: u32,
        script: String,
        chunks: mpsc::UnboundedReceiver<Vec<u8>>,
        send_windows: [Arc<Semaphore>; 2],
    ) {
        let host_connection = lock(&self.routes).get(&route).cloned();
        let started = match host_connection {
            Some(host_connection) => self.open_channel(&host_connection, &script).await,
            None => Err(Box::new(Diagnostic::new(
                Kind::Unreachable,
                "there is no connection to this host",
            ))),
        };
        let (transport, program) = match started {
            Ok(started) => started,
            Err(error) => {
                lock(&self.channels).remove(&channel);
                return self.send_outcome(channel, Err(error)).await;
            }
        };
        self.send_outcome(channel, Ok(())).await;
        let Channel { stdin, stdout, stderr, exit_code } = program;
        let output_seen = Arc::new(Notify::new());
        tokio::spawn(self.clone().forward_stdin(channel, chunks, stdin));
        let [stdout_window, stderr_window] = send_windows;
        let stdout_task = tokio::spawn(self.clone().forward_output(
            channel,
            Stream::Stdout,
            stdout,
            stdout_window,
            output_seen.clone(),
        ));
        let stderr_task = tokio::spawn(self.clone().forward_output(
            channel,
            Stream::Stderr,
            stderr,
            stderr_window,
            output_seen.clone(),
        ));
        let stdout_abort = stdout_task.abort_handle();
        let ending = async {
            // This order is required: see `Channel::exit_code`.
            let _ = stdout_task.await;
            exit_code.await
        };
        let exit_code = tokio::select! {
            code = ending => Some(code),
            // Give up if the host stops responding before the command's first output.
            () = async { tokio::select! { () = transport.wait_until_unresponsive() => {} () = output_seen.notified() => std::future::pending().await } } => None,
            () = self.tunnel.wait_closed() => None,
        };
        let code = exit_code.unwrap_or(255);
        let is_connection_lost = exit_code.is_none() || code == 255 && !transport.is_alive().await;
        self.send_to_controller(&FromWorker::Exited { channel, code, is_connection_lost }).await;
        if is_connection_lost {
            stdout_abort.abort();
            stderr_task.abort();
            for stream in [Stream::Stdout, Stream::Stderr] {
                self.send_to_controller(&FromWorker::OutputEnd { channel, stream }).await;
            }
        }
        // A background process that the command left behind may still be writing.
        let _ = stderr_task.await;
        lock(&self.channels).remove(&channel);
    }

    /// Starts a command, reconnecting if the existing connection is dead.
    async fn open_channel(
        &self,
        host_connection: &HostConnection,
        script: &str,
    ) -> Result<(Transport, Channel)> {
        let host = &host_connection.connection.host;
        let mut transport = host_connection.transport.lock().await;
        let started = if transport.is_alive().await {
            transport.start(host, script).await.ok()
        } else {
            None
        };
        if let Some(program) = started {
            return Ok((transport.clone(), program));
        }
        if !transport.is_alive().await {
            *transport = self.worker.connect(&host_connection.connection).await?;
        }
        Ok((transport.clone(), transport.start(host, script).await?))
    }

    /// Writes the controller's input to a program's stdin, granting flow-control credit for each
    /// chunk, and closes stdin at the end.
    async fn forward_stdin(
        self: Arc<Self>,
        channel: u32,
        mut chunks: mpsc::UnboundedReceiver<Vec<u8>>,
        mut stdin: impl AsyncWrite + Unpin,
    ) {
        while let Some(chunk) = chunks.recv().await {
            // If the command has stopped reading, its exit status reports why.
            let _ = stdin.write_all(&chunk).await;
            if chunks.is_empty() {
                let _ = stdin.flush().await;
            }
            self.send_to_controller(&FromWorker::Credit { channel, bytes: chunk.len() as u32 })
                .await;
        }
        let _ = stdin.shutdown().await;
    }

    /// Forwards a program's stdout or stderr to the controller, as flow control allows, and
    /// notifies `output_seen` of any output.
    async fn forward_output(
        self: Arc<Self>,
        channel: u32,
        stream: Stream,
        mut reader: impl AsyncRead + Unpin,
        send_window: Arc<Semaphore>,
        output_seen: Arc<Notify>,
    ) {
        let mut buffer = vec![0; MAX_CHUNK_BYTES];
        while let Ok(length @ 1..) = reader.read(&mut buffer).await {
            output_seen.notify_one();
            let permit = tokio::select! {
                permit = send_window.acquire_many(length as u32) => permit,
                () = self.tunnel.wait_closed() => return,
            };
            permit.into_iter().for_each(tokio::sync::SemaphorePermit::forget);
            if !self
                .send_to_controller(&FromWorker::Output {
                    channel,
                    stream,
                    data: buffer[..length].to_vec(),
                })
                .await
            {
                return;
            }
        }
        self.send_to_controller(&FromWorker::OutputEnd { channel, stream }).await;
    }
}
