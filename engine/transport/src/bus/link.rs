//! A controller's tunnel to a worker, and the remote commands started over it.

use super::chunks::SentChunks;
use super::keys::{KeyPair, NOISE_PATTERN, NamedKey, subject_token};
use super::messages::{
    Features, FromWorker, Hello, HelloReply, PROTOCOL_VERSION, Stream, ToWorker, WorkerError,
    decode, encode, tunnel_subjects,
};
use super::streams::{RemoteStdin, STREAM_WINDOW_BYTES};
use super::tunnel::{Tunnel, Uplink};
use super::user_switch::{SessionUser, probe_script};
use crate::{
    Channel, Connection, ConnectionKind, StartError, connection_lost_error, validate_user_name,
};
use async_nats::RequestErrorKind;
use futures::StreamExt;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::lock;
use ring::rand::{SecureRandom, SystemRandom};
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};
use tokio::io::{AsyncWriteExt, DuplexStream};
use tokio::sync::{Semaphore, mpsc, oneshot};

/// The timeout for a worker to log in to a host.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(180);
/// The timeout for a worker's handshake reply.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
const HANDSHAKE_RETRY_DELAY: Duration = Duration::from_millis(250);
/// Flow-control credit is returned after this many bytes have been consumed.
const CREDIT_BATCH_BYTES: usize = STREAM_WINDOW_BYTES / 8;

/// A tunnel to a worker.
pub(super) struct WorkerLink {
    worker: String,
    features: Features,
    tunnel: Arc<Tunnel>,
    next_number: AtomicU32,
    /// The callers waiting for the result of a `Connect` or `Start` request.
    pending_replies: Mutex<HashMap<u32, oneshot::Sender<Option<WorkerError>>>>,
    channels: Mutex<HashMap<u32, RemoteCommand>>,
    sent_chunks: tokio::sync::Mutex<SentChunks>,
}

/// A command that is running on a host.
struct RemoteCommand {
    stdout: mpsc::UnboundedSender<Vec<u8>>,
    stderr: mpsc::UnboundedSender<Vec<u8>>,
    /// The flow-control window for the command's stdin.
    send_window: Arc<Semaphore>,
    exit_sender: Option<oneshot::Sender<i32>>,
    /// Shared with the command's `Route`: true once the worker has lost the host.
    is_lost: Arc<AtomicBool>,
}

/// A connection to a host through a worker.
#[derive(Clone)]
pub struct Route {
    link: Arc<WorkerLink>,
    number: u32,
    user: SessionUser,
    /// True once the worker has reported that it lost the host.
    is_lost: Arc<AtomicBool>,
    is_reconnect_untested: bool,
}

impl std::fmt::Debug for Route {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Route({} over {})", self.number, self.link.worker)
    }
}

impl WorkerLink {
    /// Opens a tunnel to a worker by a Noise handshake, which proves that the worker holds the
    /// trusted key. Waits for up to `reply_timeout` for a worker that is not on the bus.
    pub(super) async fn open(
        uplink: &Uplink,
        own_key: &KeyPair,
        worker: &NamedKey,
        reply_timeout: Duration,
    ) -> Result<Arc<WorkerLink>> {
        let (client, name) = (&uplink.client, &worker.name);
        let unreachable_error = |why: String| {
            Box::new(
                Diagnostic::new(Kind::Unreachable, format!("worker `{name}` cannot be used"))
                    .note(why),
            )
        };
        let to_error = |why: &dyn std::fmt::Display| unreachable_error(why.to_string());
        let mut random = [0; 16];
        SystemRandom::new().fill(&mut random).map_err(|_| {
            unreachable_error("cannot generate random numbers on this machine".into())
        })?;
        let id = data_encoding::HEXLOWER.encode(&random);
        let builder =
            snow::Builder::new(NOISE_PATTERN.parse().map_err(|e: snow::Error| to_error(&e))?);
        let keyed_builder = builder
            .local_private_key(&own_key.private)
            .and_then(|b| b.remote_public_key(&worker.key))
            .and_then(|b| b.prologue(id.as_bytes()));
        let mut handshake =
            keyed_builder.and_then(snow::Builder::build_initiator).map_err(|e| to_error(&e))?;
        let mut noise = vec![0; 1024];
        let length = handshake.write_message(&[], &mut noise).map_err(|e| to_error(&e))?;
        noise.truncate(length);
        // Subscribe before the handshake, so that no message is missed.
        let [_, receive_subject] = tunnel_subjects(&id, None);
        let inbox = client.subscribe(receive_subject.clone()).await.map_err(|e| to_error(&e))?;
        let hello =
            Hello { id: id.clone(), protocol: PROTOCOL_VERSION, noise, names_subject: true };
        let (subject, began) = (format!("engine.worker.{}", subject_token(name)), Instant::now());
        let answer = loop {
            let request = client.request(subject.clone(), encode(&hello).into());
            let answer = tokio::time::timeout(HANDSHAKE_TIMEOUT, request).await;
            match answer
                .map_err(|_| RequestErrorKind::TimedOut)
                .and_then(|it| it.map_err(|e| e.kind()))
            {
                Ok(answer) => break answer,
                Err(RequestErrorKind::NoResponders) if began.elapsed() < reply_timeout => {
                    tokio::time::sleep(HANDSHAKE_RETRY_DELAY).await;
                }
                Err(RequestErrorKind::NoResponders) => {
                    return Err(to_error(&format!(
                        "it is offline, or NATS denies its login the subject {subject}"
                    )));
                }
                Err(RequestErrorKind::TimedOut) => {
                    return Err(to_error(&format!(
                        "it does not answer, or NATS denies this controller the subject {subject}"
                    )));
                }
                Err(kind) => return Err(to_error(&kind)),
            }
        };
        let features: Features = match decode(&answer.payload) {
            Some(HelloReply::Accepted(noise)) => {
                let mut payload = vec![0; noise.len()];
                let verified = handshake.read_message(&noise, &mut payload);
                let length = verified.map_err(|_| {
                    unreachable_error(
                        "the responder with that name does not have the trusted key".into(),
                    )
                })?;
                decode(&payload[..length]).unwrap_or_default()
            }
            Some(HelloReply::Refused(why)) => return Err(unreachable_error(why)),
            None => return Err(unreachable_error("it uses a different protocol".into())),
        };
        let [send_subject, _] = tunnel_subjects(&id, features.names_subject.then_some(name));
        let (tunnel, messages) =
            Tunnel::open(uplink.clone(), handshake, inbox, send_subject, receive_subject)
                .map_err(|e| to_error(&e))?;
        let link = Arc::new(WorkerLink {
            worker: name.clone(),
            features,
            tunnel,
            next_number: AtomicU32::new(0),
            pending_replies: Mutex::default(),
            channels: Mutex::default(),
            sent_chunks: tokio::sync::Mutex::default(),
        });
        tracing::debug!(worker = name, "the tunnel is open");
        tokio::spawn(WorkerLink::listen(Arc::downgrade(&link), messages));
        Ok(link)
    }

    pub(super) fn name(&self) -> &str {
        &self.worker
    }

    pub(super) fn is_alive(&self) -> bool {
        !self.tunnel.is_closed()
    }

    /// Makes the worker connect to a host.
    pub(super) async fn connect(self: &Arc<Self>, connection: &Connection) -> Result<Route> {
        let route = self.allocate_number();
        tracing::debug!(
            worker = self.worker,
            host = connection.host,
            "connecting through a worker"
        );
        let message = ToWorker::Connect { route, connection: Box::new(connection.clone()) };
        self.send_request(&connection.host, route, message).await?;
        let mut route = Route {
            link: self.clone(),
            number: route,
            user: SessionUser::SshLogin,
            is_lost: Arc::default(),
            is_reconnect_untested: false,
        };
        if let ConnectionKind::Bus(host) = &connection.kind {
            route.is_reconnect_untested =
                host.needs_new_connection() && !self.features.tests_new_connections;
            route.user = route.session_user(&connection.host, &host.user).await?;
        }
        Ok(route)
    }

    /// Notifies the worker that the controller is done, so that it need not wait for a timeout.
    pub(super) async fn close(&self) {
        self.tunnel.send(&encode(&ToWorker::EndSession)).await;
        self.tunnel.close();
    }

    /// Allocates the next number for a route or channel.
    fn allocate_number(&self) -> u32 {
        self.next_number.fetch_add(1, Ordering::Relaxed)
    }

    /// Sends a message to the worker. Returns false if the tunnel is closed.
    async fn send_to_worker(&self, message: &ToWorker) -> bool {
        self.tunnel.send(&encode(message)).await
    }

    /// Sends a request to the worker and waits for the answer with this `number`. Fails if the
    /// worker reports an error, is gone or times out.
    async fn send_request(&self, host: &str, number: u32, message: ToWorker) -> Result<()> {
        let worker_lost_error = || {
            Box::new(connection_lost_error(host).note(format!("worker `{}` is gone", self.worker)))
        };
        let (reply, receiver) = oneshot::channel();
        lock(&self.pending_replies).insert(number, reply);
        if !self.send_to_worker(&message).await {
            return Err(worker_lost_error());
        }
        match tokio::time::timeout(REQUEST_TIMEOUT, receiver).await {
            Ok(Ok(None)) => Ok(()),
            Ok(Ok(Some(worker_error))) => Err(Box::new(worker_error.into_diagnostic(&self.worker))),
            Ok(Err(_)) => Err(worker_lost_error()),
            Err(_) => Err(Box::new(connection_lost_error(host).note(format!(
                "worker `{}` has not connected to it in {} s",
                self.worker,
                REQUEST_TIMEOUT.as_secs()
            )))),
        }
    }

    /// Dispatches the worker's messages until the tunnel closes.
    async fn listen(link: Weak<WorkerLink>, mut messages: mpsc::UnboundedReceiver<Vec<u8>>) {
        while let Some(message) = messages.recv().await {
            let Some(link) = link.upgrade() else { return };
            if let Some(message) = decode(&message) {
                link.dispatch(message);
            }
        }
        if let Some(link) = link.upgrade() {
            // Dropping the senders wakes all waiting callers.
            lock(&link.pending_replies).clear();
            lock(&link.channels).clear();
        }
    }

    /// Routes a worker's message to the waiting request or the running program that it is for.
    fn dispatch(&self, message: FromWorker) {
        let mut channels = lock(&self.channels);
        match message {
            FromWorker::Reply { number, error } => {
                if let Some(reply) = lock(&self.pending_replies).remove(&number) {
                    // The caller may have timed out.
                    let _ = reply.send(error);
                }
            }
            FromWorker::Output { channel, stream, data } => {
                if let Some(command) = channels.get(&channel) {
                    // The reader may have been dropped.
                    let _ = command.stream(stream).send(data);
                }
            }
            FromWorker::OutputEnd { channel, stream } => {
                if let Some(command) = channels.get_mut(&channel) {
                    // Dropping the old sender signals end of stream to the reader.
                    let (closed, _) = mpsc::unbounded_channel();
                    *if stream == Stream::Stdout {
                        &mut command.stdout
                    } else {
                        &mut command.stderr
                    } = closed;
                }
            }
            FromWorker::Credit { channel, bytes } => {
                channels
                    .get(&channel)
                    .into_iter()
                    .for_each(|command| command.send_window.add_permits(bytes as usize));
            }
            FromWorker::Exited { channel, code, is_connection_lost: is_lost } => {
                if let Some(command) = channels.get_mut(&channel)
                    && let Some(exit_sender) = command.exit_sender.take()
                {
                    command.is_lost.fetch_or(is_lost, Ordering::Relaxed);
                    let _ = exit_sender.send(code);
                }
            }
        }
    }

    /// Forwards a program's stdin to the worker, as flow control allows, and then signals its end.
    async fn forward_stdin(
        self: Arc<Self>,
        channel: u32,
        mut input: futures::channel::mpsc::Receiver<Vec<u8>>,
        send_window: Arc<Semaphore>,
    ) {
        while let Some(data) = input.next().await {
            let permit = tokio::select! {
                permit = send_window.acquire_many(data.len() as u32) => permit,
                () = self.tunnel.wait_closed() => return,
            };
            permit.into_iter().for_each(tokio::sync::SemaphorePermit::forget);
            // Hold the lock while sending, because the worker numbers chunks in order of arrival.
            let mut sent_chunks = self.sent_chunks.lock().await;
            let piece = sent_chunks.deduplicate(data);
            if !self.send_to_worker(&ToWorker::Input { channel, piece }).await {
                return;
            }
        }
        self.send_to_worker(&ToWorker::InputEnd { channel }).await;
    }

    /// Copies a program's stdout or stderr from the worker into `writer`, and grants the worker
    /// flow-control credit (`Credit`) for what was consumed.
    async fn forward_output(
        self: Arc<Self>,
        channel: u32,
        stream: Stream,
        mut chunks: mpsc::UnboundedReceiver<Vec<u8>>,
        mut writer: DuplexStream,
    ) {
        let mut consumed_bytes = 0;
        while let Some(chunk) = chunks.recv().await {
            // Keep granting credit even if the reader is gone, so that the command does not block.
            let _ = writer.write_all(&chunk).await;
            consumed_bytes += chunk.len();
            if consumed_bytes >= CREDIT_BATCH_BYTES {
                self.send_to_worker(&ToWorker::Credit {
                    channel,
                    stream,
                    bytes: consumed_bytes as u32,
                })
                .await;
                consumed_bytes = 0;
            }
        }
    }
}

impl Drop for WorkerLink {
    fn drop(&mut self) {
        self.tunnel.close();
    }
}

impl RemoteCommand {
    fn stream(&self, stream: Stream) -> &mpsc::UnboundedSender<Vec<u8>> {
        if stream == Stream::Stdout { &self.stdout } else { &self.stderr }
    }
}

impl Route {
    /// Returns true if a new connection was requested from a host whose agent is too old to open
    /// one, so that this route does not show whether the host could reconnect.
    pub fn is_reconnect_untested(&self) -> bool {
        self.is_reconnect_untested
    }

    /// Determines how an outbound-only host runs commands as `user`. Fails as unreachable if it
    /// cannot, as an SSH login would.
    async fn session_user(&self, host: &str, user: &str) -> Result<SessionUser> {
        validate_user_name(user)?;
        let probe = self.start(host, &probe_script(user)).await?;
        let exit_code = probe.exit_code.await;
        if !self.is_alive() {
            return Err(Box::new(connection_lost_error(host)));
        }
        SessionUser::from_probe(user, exit_code).map_err(|why| {
            let summary = format!("{host} cannot run tasks as `{user}`: {why}");
            let error = Diagnostic::new(Kind::Unreachable, summary);
            Box::new(error.hint("set `ansible_user` to another user, such as `root`"))
        })
    }

    /// Starts `sh -c SCRIPT` on the host.
    pub(crate) async fn start(&self, host: &str, script: &str) -> Result<Channel, StartError> {
        let (link, channel) = (&self.link, self.link.allocate_number());
        let (output, stdout_chunks) = mpsc::unbounded_channel();
        let (errors, stderr_chunks) = mpsc::unbounded_channel();
        let (exit_sender, exit_receiver) = oneshot::channel();
        let send_window = Arc::new(Semaphore::new(STREAM_WINDOW_BYTES));
        lock(&link.channels).insert(
            channel,
            RemoteCommand {
                stdout: output,
                stderr: errors,
                send_window: send_window.clone(),
                exit_sender: Some(exit_sender),
                is_lost: self.is_lost.clone(),
            },
        );
        let started = link
            .send_request(
                host,
                channel,
                ToWorker::Start { route: self.number, channel, script: self.user.wrap(script) },
            )
            .await;
        if let Err(error) = started {
            lock(&link.channels).remove(&channel);
            return Err(error.into());
        }
        let (stdin, input) = RemoteStdin::new();
        let [(stdout, stdout_writer), (stderr, stderr_writer)] =
            [(); 2].map(|()| tokio::io::duplex(64 << 10));
        tokio::spawn(link.clone().forward_stdin(channel, input, send_window));
        let stdout_task = tokio::spawn(link.clone().forward_output(
            channel,
            Stream::Stdout,
            stdout_chunks,
            stdout_writer,
        ));
        let stderr_task = tokio::spawn(link.clone().forward_output(
            channel,
            Stream::Stderr,
            stderr_chunks,
            stderr_writer,
        ));
        let link = link.clone();
        let ending = Box::pin(async move {
            let code = exit_receiver.await.unwrap_or(255);
            // The exit code can arrive before the last output, so keep the channel until both
            // streams have ended.
            tokio::spawn(async move {
                let _ = (stdout_task.await, stderr_task.await);
                lock(&link.channels).remove(&channel);
            });
            code
        });
        Ok(Channel {
            stdin: Box::new(stdin),
            stdout: Box::new(stdout),
            stderr: Box::new(stderr),
            exit_code: ending,
        })
    }

    /// Returns true while the tunnel to the worker is open and the worker has not lost the host.
    pub(crate) fn is_alive(&self) -> bool {
        self.link.is_alive() && !self.is_lost.load(Ordering::Relaxed)
    }

    /// Waits until the tunnel to the worker closes. The worker itself monitors whether the host
    /// still responds.
    pub(crate) async fn wait_until_lost(&self) {
        self.link.tunnel.wait_closed().await;
    }

    /// Closes the connection to the host.
    pub(crate) async fn disconnect(&self) {
        self.link.send_to_worker(&ToWorker::Disconnect { route: self.number }).await;
    }
}
