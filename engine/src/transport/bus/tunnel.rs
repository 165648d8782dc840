//! An encrypted, ordered stream of messages between two machines, over a bus that may lose, repeat or read what it carries.
//!
//! A packet is its number and a Noise message. The number is the nonce: a packet that was forged, changed or taken from another tunnel does not
//! open, and one that comes again is left out. What the other side has not confirmed is sent again, so a broker that goes down for a while
//! costs only time.

use async_nats::{Client, StatusCode, Subscriber};
use bytes::Bytes;
use futures::StreamExt;
use snow::{HandshakeState, StatelessTransportState};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, mpsc, watch};

/// The most of a stream that fits into a message: Noise ends at 65,535 bytes with its own.
pub(super) const PIECE: usize = 60_000;
/// How many bytes may be on their way.
const ROOM: usize = 8 << 20;
/// What a message takes of the room beside its content, so that small ones cannot overrun a broker either.
const LEAST: usize = 1 << 10;
/// The numbers of packets that only confirm others.
const CONFIRMS: u64 = 1 << 63;
/// After how many messages, or how long, they are confirmed.
const MANY: u32 = 32;
const SOON: Duration = Duration::from_millis(20);
/// When what was not confirmed is sent again.
const AGAIN: Duration = Duration::from_secs(3);
/// How often something is said at least, and how long silence may last.
const BEAT: Duration = Duration::from_secs(5);
const SILENCE: Duration = Duration::from_secs(60);
/// How long NATS may say that nobody listens at the other end: who lost its server comes back to another one within seconds.
const ABSENCE: Duration = Duration::from_secs(10);

/// One end of a tunnel.
pub(super) struct Tunnel {
    client: Client,
    /// Where the other end listens, and where this one does.
    to: String,
    own: String,
    cipher: StatelessTransportState,
    /// Numbers are given, and packets published, one after the other.
    turn: tokio::sync::Mutex<()>,
    state: Mutex<State>,
    room: Semaphore,
    over: watch::Sender<bool>,
}

struct State {
    /// The number of the next packet.
    next: u64,
    /// The next number of a confirmation.
    confirmation: u64,
    /// What was not confirmed yet, with what each takes of the room.
    waiting: VecDeque<(Bytes, usize)>,
    /// When something was sent, heard, and confirmed for the last time.
    sent: Instant,
    heard: Instant,
    moved: Instant,
    /// Since when NATS has said that nobody listens at the other end.
    absent: Option<Instant>,
}

impl Tunnel {
    /// Starts a tunnel from a finished Noise handshake, publishing to the subject `to` and listening at `own`. Also returns the receiver of
    /// incoming messages, which ends with the tunnel.
    pub(super) fn begin(
        client: Client,
        handshake: HandshakeState,
        inbox: Subscriber,
        to: String,
        own: String,
    ) -> Result<(Arc<Tunnel>, mpsc::UnboundedReceiver<Vec<u8>>), snow::Error> {
        let now = Instant::now();
        let tunnel = Arc::new(Tunnel {
            client,
            to,
            own,
            cipher: handshake.into_stateless_transport_mode()?,
            turn: tokio::sync::Mutex::default(),
            state: Mutex::new(State {
                next: 0,
                confirmation: CONFIRMS,
                waiting: VecDeque::new(),
                sent: now,
                heard: now,
                moved: now,
                absent: None,
            }),
            room: Semaphore::new(ROOM),
            over: watch::Sender::new(false),
        });
        // Nobody but the consumer holds it up, and the room of each stream bounds what may lie here.
        let (deliver, messages) = mpsc::unbounded_channel();
        tokio::spawn(receive(tunnel.clone(), inbox, deliver));
        tokio::spawn(tend(tunnel.clone()));
        Ok((tunnel, messages))
    }

    /// Sends a message of at most [`PIECE`] bytes and a little, once there is room; false if the tunnel is over.
    pub(super) async fn send(&self, message: &[u8]) -> bool {
        let takes = message.len() + LEAST;
        let room = tokio::select! {
            room = self.room.acquire_many(takes as u32) => room,
            () = self.ended() => return false,
        };
        let Ok(room) = room else { return false };
        room.forget();
        let _turn = self.turn.lock().await;
        let number = self.state().next;
        let Some(packet) = self.seal(number, message) else { return false };
        {
            let mut state = self.state();
            state.next += 1;
            state.sent = Instant::now();
            if state.waiting.is_empty() {
                state.moved = state.sent;
            }
            state.waiting.push_back((packet.clone(), takes));
        }
        self.client.publish(self.to.clone(), packet).await.is_ok()
    }

    /// Waits until the tunnel is over.
    pub(super) async fn ended(&self) {
        // The sender lives as long as the tunnel.
        let _ = self.over.subscribe().wait_for(|over| *over).await;
    }

    pub(super) fn is_over(&self) -> bool {
        *self.over.borrow()
    }

    /// Closes this end of the tunnel; the other side notices by timeout.
    pub(super) fn close(&self) {
        self.over.send_replace(true);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Encrypts a message into a packet that begins with its sequence number, which is also the nonce.
    fn seal(&self, number: u64, message: &[u8]) -> Option<Bytes> {
        let mut packet = vec![0; 8 + message.len() + 16];
        packet[..8].copy_from_slice(&number.to_le_bytes());
        let length = self.cipher.write_message(number, message, &mut packet[8..]).ok()?;
        packet.truncate(8 + length);
        Some(packet.into())
    }

    /// Decrypts a packet into its sequence number and message. Returns `None` if it fails authentication.
    fn open(&self, packet: &[u8]) -> Option<(u64, Vec<u8>)> {
        let (number, sealed) = packet.split_first_chunk::<8>()?;
        let number = u64::from_le_bytes(*number);
        let mut message = vec![0; sealed.len()];
        let length = self.cipher.read_message(number, sealed, &mut message).ok()?;
        message.truncate(length);
        Some((number, message))
    }

    /// Sends an acknowledgement of all packets numbered below `expected`.
    async fn confirm(&self, expected: u64) {
        let number = {
            let mut state = self.state();
            state.confirmation += 1;
            state.confirmation
        };
        if let Some(packet) = self.seal(number, &expected.to_le_bytes()) {
            // If it gets lost, the next one says the same.
            let _ = self.client.publish(self.to.clone(), packet).await;
        }
    }

    /// Handles an acknowledgement: drops the packets below `expected` from the resend queue and frees their room in the send window.
    fn confirmed(&self, expected: u64) {
        let mut state = self.state();
        let (mut free, mut first) = (0, state.next - state.waiting.len() as u64);
        while first < expected
            && let Some((_, takes)) = state.waiting.pop_front()
        {
            free += takes;
            first += 1;
        }
        if free > 0 {
            state.moved = Instant::now();
        }
        drop(state);
        self.room.add_permits(free);
    }
}

/// Decrypts incoming packets, delivers their messages in order and acknowledges them, until the tunnel closes.
async fn receive(tunnel: Arc<Tunnel>, mut inbox: Subscriber, deliver: mpsc::UnboundedSender<Vec<u8>>) {
    let (mut expected, mut owed) = (0, 0);
    loop {
        let packet = tokio::select! {
            packet = inbox.next() => packet,
            () = tokio::time::sleep(SOON), if owed > 0 => {
                tunnel.confirm(expected).await;
                owed = 0;
                continue;
            }
            () = tunnel.ended() => break,
        };
        let Some(packet) = packet else { break };
        if packet.status == Some(StatusCode::NO_RESPONDERS) {
            tunnel.state().absent.get_or_insert_with(Instant::now);
            continue;
        }
        let Some((number, message)) = tunnel.open(&packet.payload) else { continue };
        {
            let mut state = tunnel.state();
            (state.heard, state.absent) = (Instant::now(), None);
        }
        if number >= CONFIRMS {
            if let Ok(upto) = message[..].try_into() {
                tunnel.confirmed(u64::from_le_bytes(upto));
            }
            continue;
        }
        owed += 1;
        // What comes again was confirmed too late; what comes too early follows once more after the one that was lost.
        if number == expected {
            expected += 1;
            if !message.is_empty() && deliver.send(message).is_err() {
                break;
            }
        }
        if owed >= MANY {
            tunnel.confirm(expected).await;
            owed = 0;
        }
    }
    tunnel.close();
}

/// Resends unacknowledged packets, sends keepalives, and closes the tunnel when the other side is silent or absent for too long.
async fn tend(tunnel: Arc<Tunnel>) {
    while !tunnel.is_over() {
        tokio::select! {
            () = tokio::time::sleep(Duration::from_secs(1)) => {}
            () = tunnel.ended() => break,
        }
        let (silent, idle, late, absent) = {
            let state = tunnel.state();
            let late = !state.waiting.is_empty() && state.moved.elapsed() > AGAIN;
            (state.heard.elapsed(), state.sent.elapsed(), late, state.absent.is_some_and(|since| since.elapsed() > ABSENCE))
        };
        if silent > SILENCE || absent {
            tracing::debug!(?silent, absent, "the peer is gone; closing the tunnel");
            tunnel.close();
        } else if late {
            let _turn = tunnel.turn.lock().await;
            let waiting: Vec<Bytes> = tunnel.state().waiting.iter().map(|(packet, _)| packet.clone()).collect();
            tracing::debug!(packets = waiting.len(), "retransmitting unacknowledged packets");
            for packet in waiting {
                // Where a reply is asked for, NATS itself says if nobody listens.
                if tunnel.client.publish_with_reply(tunnel.to.clone(), tunnel.own.clone(), packet).await.is_err() {
                    return tunnel.close();
                }
            }
            tunnel.state().moved = Instant::now();
        } else if idle > BEAT {
            tunnel.send(&[]).await;
        }
    }
}
