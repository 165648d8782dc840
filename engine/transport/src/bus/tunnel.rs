//! An encrypted, ordered message stream between two machines, over a bus that may lose, duplicate
//! or read packets.
//!
//! A packet is a sequence number followed by a Noise message. The number is the nonce, so a packet
//! that is forged, modified or copied from another tunnel fails to decrypt, and duplicates are
//! dropped. Unacknowledged packets are retransmitted, so a short broker outage only causes a delay.

use async_nats::{Client, StatusCode, Subscriber};
use bytes::Bytes;
use futures::StreamExt;
use snow::{HandshakeState, StatelessTransportState};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, mpsc, watch};

/// The maximum stream data per message. Noise messages are limited to 65,535 bytes, including
/// overhead.
pub(super) const MAX_CHUNK_BYTES: usize = 60_000;
/// The maximum number of unacknowledged bytes in flight.
const WINDOW_BYTES: usize = 8 << 20;
/// Each message uses this much of the window on top of its payload, so that many small messages
/// cannot overrun a broker.
const MESSAGE_OVERHEAD_BYTES: usize = 1 << 10;
/// The first sequence number for acknowledgement packets.
const FIRST_ACK_NUMBER: u64 = 1 << 63;
/// An acknowledgement is sent after this many messages, or after this delay.
const ACK_EVERY: u32 = 32;
const ACK_DELAY: Duration = Duration::from_millis(20);
/// The delay before unacknowledged packets are retransmitted.
const RETRANSMIT_AFTER: Duration = Duration::from_secs(3);
/// The keepalive interval, and how long the peer may stay silent.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long NATS may report no responders. A peer that loses its server reconnects to another
/// within seconds.
const NO_RESPONDERS_TIMEOUT: Duration = Duration::from_secs(10);

/// One end of a tunnel.
pub(super) struct Tunnel {
    client: Client,
    /// The subjects that the peer and this end subscribe to.
    to: String,
    own: String,
    cipher: StatelessTransportState,
    /// Ensures that packets are published in sequence order.
    turn: tokio::sync::Mutex<()>,
    state: Mutex<State>,
    send_window: Semaphore,
    over: watch::Sender<bool>,
}

struct State {
    /// The sequence number of the next packet.
    next: u64,
    /// The counter for the sequence numbers of acknowledgements.
    confirmation: u64,
    /// Unacknowledged packets, each with its share of the window.
    waiting: VecDeque<(Bytes, usize)>,
    /// When a packet was last sent, received and acknowledged.
    sent: Instant,
    last_received: Instant,
    moved: Instant,
    /// When NATS first reported no responders at the other end.
    no_responders_since: Option<Instant>,
}

impl Tunnel {
    /// Starts a tunnel from a finished Noise handshake, publishing to the subject `to` and
    /// listening on `own`. Also returns the receiver of incoming messages, which closes with the
    /// tunnel.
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
                confirmation: FIRST_ACK_NUMBER,
                waiting: VecDeque::new(),
                sent: now,
                last_received: now,
                moved: now,
                no_responders_since: None,
            }),
            send_window: Semaphore::new(WINDOW_BYTES),
            over: watch::Sender::new(false),
        });
        // An unbounded channel is safe, because each stream's flow control limits what can queue
        // here.
        let (deliver, messages) = mpsc::unbounded_channel();
        tokio::spawn(receive(tunnel.clone(), inbox, deliver));
        tokio::spawn(maintain(tunnel.clone()));
        Ok((tunnel, messages))
    }

    /// Sends a message of at most [`MAX_CHUNK_BYTES`] bytes plus a small header, waiting for space in the
    /// window. Returns false if the tunnel is closed.
    pub(super) async fn send(&self, message: &[u8]) -> bool {
        let takes = message.len() + MESSAGE_OVERHEAD_BYTES;
        let permit = tokio::select! {
            permit = self.send_window.acquire_many(takes as u32) => permit,
            () = self.wait_closed() => return false,
        };
        let Ok(permit) = permit else { return false };
        permit.forget();
        let _turn = self.turn.lock().await;
        let number = self.state().next;
        let Some(packet) = self.encrypt_packet(number, message) else { return false };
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

    /// Waits until the tunnel is closed.
    pub(super) async fn wait_closed(&self) {
        // The sender lives as long as the tunnel.
        let _ = self.over.subscribe().wait_for(|over| *over).await;
    }

    pub(super) fn is_closed(&self) -> bool {
        *self.over.borrow()
    }

    /// Closes this end of the tunnel; the other side notices by timeout.
    pub(super) fn close(&self) {
        self.over.send_replace(true);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Encrypts a message into a packet that begins with its sequence number, which is also the
    /// nonce.
    fn encrypt_packet(&self, number: u64, message: &[u8]) -> Option<Bytes> {
        let mut packet = vec![0; 8 + message.len() + 16];
        packet[..8].copy_from_slice(&number.to_le_bytes());
        let length = self.cipher.write_message(number, message, &mut packet[8..]).ok()?;
        packet.truncate(8 + length);
        Some(packet.into())
    }

    /// Decrypts a packet into its sequence number and message. Returns `None` if it fails
    /// authentication.
    fn decrypt_packet(&self, packet: &[u8]) -> Option<(u64, Vec<u8>)> {
        let (number, sealed) = packet.split_first_chunk::<8>()?;
        let number = u64::from_le_bytes(*number);
        let mut message = vec![0; sealed.len()];
        let length = self.cipher.read_message(number, sealed, &mut message).ok()?;
        message.truncate(length);
        Some((number, message))
    }

    /// Sends an acknowledgement of all packets numbered below `expected`.
    async fn send_ack(&self, expected: u64) {
        let number = {
            let mut state = self.state();
            state.confirmation += 1;
            state.confirmation
        };
        if let Some(packet) = self.encrypt_packet(number, &expected.to_le_bytes()) {
            // Acknowledgements are cumulative, so losing one is harmless.
            let _ = self.client.publish(self.to.clone(), packet).await;
        }
    }

    /// Handles an acknowledgement: drops the packets below `expected` from the resend queue and
    /// frees their room in the send window.
    fn handle_ack(&self, expected: u64) {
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
        self.send_window.add_permits(free);
    }
}

/// Decrypts incoming packets, delivers their messages in order and acknowledges them, until the
/// tunnel closes.
async fn receive(
    tunnel: Arc<Tunnel>,
    mut inbox: Subscriber,
    deliver: mpsc::UnboundedSender<Vec<u8>>,
) {
    let (mut expected, mut unacknowledged) = (0, 0);
    loop {
        let packet = tokio::select! {
            packet = inbox.next() => packet,
            () = tokio::time::sleep(ACK_DELAY), if unacknowledged > 0 => {
                tunnel.send_ack(expected).await;
                unacknowledged = 0;
                continue;
            }
            () = tunnel.wait_closed() => break,
        };
        let Some(packet) = packet else { break };
        if packet.status == Some(StatusCode::NO_RESPONDERS) {
            tunnel.state().no_responders_since.get_or_insert_with(Instant::now);
            continue;
        }
        let Some((number, message)) = tunnel.decrypt_packet(&packet.payload) else { continue };
        {
            let mut state = tunnel.state();
            (state.last_received, state.no_responders_since) = (Instant::now(), None);
        }
        if number >= FIRST_ACK_NUMBER {
            if let Ok(upto) = message[..].try_into() {
                tunnel.handle_ack(u64::from_le_bytes(upto));
            }
            continue;
        }
        unacknowledged += 1;
        // Drop duplicates, which follow a late acknowledgement, and out-of-order packets, which are
        // retransmitted after the lost one.
        if number == expected {
            expected += 1;
            if !message.is_empty() && deliver.send(message).is_err() {
                break;
            }
        }
        if unacknowledged >= ACK_EVERY {
            tunnel.send_ack(expected).await;
            unacknowledged = 0;
        }
    }
    tunnel.close();
}

/// Resends unacknowledged packets, sends keepalives, and closes the tunnel when the other side is
/// silent or absent for too long.
async fn maintain(tunnel: Arc<Tunnel>) {
    while !tunnel.is_closed() {
        tokio::select! {
            () = tokio::time::sleep(Duration::from_secs(1)) => {}
            () = tunnel.wait_closed() => break,
        }
        let (silent, idle, late, no_responders) = {
            let state = tunnel.state();
            let late = !state.waiting.is_empty() && state.moved.elapsed() > RETRANSMIT_AFTER;
            (
                state.last_received.elapsed(),
                state.sent.elapsed(),
                late,
                state
                    .no_responders_since
                    .is_some_and(|since| since.elapsed() > NO_RESPONDERS_TIMEOUT),
            )
        };
        if silent > SILENCE_TIMEOUT || no_responders {
            tracing::debug!(?silent, no_responders, "the peer is gone; closing the tunnel");
            tunnel.close();
        } else if late {
            let _turn = tunnel.turn.lock().await;
            let waiting: Vec<Bytes> =
                tunnel.state().waiting.iter().map(|(packet, _)| packet.clone()).collect();
            tracing::debug!(packets = waiting.len(), "retransmitting unacknowledged packets");
            for packet in waiting {
                // With a reply subject, NATS reports if there are no responders.
                if tunnel
                    .client
                    .publish_with_reply(tunnel.to.clone(), tunnel.own.clone(), packet)
                    .await
                    .is_err()
                {
                    return tunnel.close();
                }
            }
            tunnel.state().moved = Instant::now();
        } else if idle > HEARTBEAT_INTERVAL {
            tunnel.send(&[]).await;
        }
    }
}
