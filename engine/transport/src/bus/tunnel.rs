//! An encrypted, ordered message stream between two machines, over a bus that may lose, duplicate
//! or read packets.
//!
//! A packet is a sequence number followed by a Noise message. The number is the nonce, so a packet
//! that is forged, modified or copied from another tunnel fails to decrypt, and duplicates are
//! dropped. Packets that the peer reports as lost are retransmitted, so a short broker outage only causes a delay.

mod delivery;
mod uplink;

pub(super) use uplink::Uplink;

use async_nats::{StatusCode, Subscriber};
use bytes::Bytes;
use delivery::{
    DeliveryState, MESSAGE_OVERHEAD_BYTES, Received, TICK_INTERVAL, TickAction, WINDOW_BYTES,
};
use futures::StreamExt;
use language::locks::lock;
use snow::{HandshakeState, StatelessTransportState};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, SemaphorePermit, mpsc, watch};

/// The maximum stream data per message. Noise messages are limited to 65,535 bytes, including
/// overhead.
pub(super) const MAX_CHUNK_BYTES: usize = 60_000;
/// How long a retransmission or heartbeat may wait for the NATS client, whose queue fills up while
/// it is disconnected.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(10);

/// One end of a tunnel.
pub(super) struct Tunnel {
    uplink: Uplink,
    /// The sequence number of each unacknowledged packet, and its position on the uplink.
    positions: Mutex<VecDeque<(u64, u64)>>,
    /// The subjects that the peer and this end subscribe to.
    peer_subject: String,
    reply_subject: String,
    cipher: StatelessTransportState,
    /// Ensures that packets are published in sequence order.
    publish_lock: tokio::sync::Mutex<()>,
    delivery: Mutex<DeliveryState>,
    send_window: Semaphore,
    closed: watch::Sender<bool>,
}

impl Tunnel {
    /// Starts a tunnel from a finished Noise handshake, publishing to the subject `peer_subject`
    /// and listening on `reply_subject`. Also returns the receiver of incoming messages, which
    /// closes with the tunnel.
    pub(super) fn open(
        uplink: Uplink,
        handshake: HandshakeState,
        inbox: Subscriber,
        peer_subject: String,
        reply_subject: String,
    ) -> Result<(Arc<Tunnel>, mpsc::UnboundedReceiver<Vec<u8>>), snow::Error> {
        let tunnel = Arc::new(Tunnel {
            uplink,
            positions: Mutex::default(),
            peer_subject,
            reply_subject,
            cipher: handshake.into_stateless_transport_mode()?,
            publish_lock: tokio::sync::Mutex::default(),
            delivery: Mutex::new(DeliveryState::new(Instant::now())),
            send_window: Semaphore::new(WINDOW_BYTES),
            closed: watch::Sender::new(false),
        });
        // An unbounded channel is safe, because each stream's flow control limits what can queue
        // here.
        let (message_sender, messages) = mpsc::unbounded_channel();
        tokio::spawn(receive(tunnel.clone(), inbox, message_sender));
        tokio::spawn(maintain(tunnel.clone()));
        Ok((tunnel, messages))
    }

    /// Sends a message of at most [`MAX_CHUNK_BYTES`] bytes plus a small header, waiting for space in the
    /// window. Returns false if the tunnel is closed.
    pub(super) async fn send(&self, message: &[u8]) -> bool {
        let window_bytes = message.len() + MESSAGE_OVERHEAD_BYTES;
        let send = async {
            let Ok(permit) = self.send_window.acquire_many(window_bytes as u32).await else {
                return false;
            };
            let _turn = self.uplink.wait_for_room(message.len()).await;
            self.publish(message, Some(permit)).await
        };
        tokio::select! {
            biased;
            () = self.wait_closed() => false,
            sent = send => sent,
        }
    }

    /// Publishes a message as the next packet, which holds `permit` until it is acknowledged.
    async fn publish(&self, message: &[u8], permit: Option<SemaphorePermit<'_>>) -> bool {
        let _publish_guard = self.publish_lock.lock().await;
        let number = lock(&self.delivery).next_number();
        let Some(packet) = self.encrypt_packet(number, message) else { return false };
        let window_bytes = permit.as_ref().map_or(0, SemaphorePermit::num_permits);
        lock(&self.delivery).record_sent(packet.clone(), window_bytes, Instant::now());
        permit.into_iter().for_each(SemaphorePermit::forget);
        lock(&self.positions).push_back((number, self.uplink.record_sent(packet.len())));
        let (client, subject) = (&self.uplink.client, self.peer_subject.clone());
        if message.is_empty() {
            // With a reply subject, NATS reports if there are no responders.
            client.publish_with_reply(subject, self.reply_subject.clone(), packet).await.is_ok()
        } else {
            client.publish(subject, packet).await.is_ok()
        }
    }

    /// Frees what the packets before the number `oldest` have used.
    fn release(&self, window_bytes: usize, oldest: u64) {
        self.send_window.add_permits(window_bytes);
        let mut positions = lock(&self.positions);
        let count = positions.partition_point(|(number, _)| *number < oldest);
        if let Some((_, position)) = positions.drain(..count).next_back() {
            self.uplink.record_delivered(position);
        }
    }

    /// Waits until the tunnel is closed.
    pub(super) async fn wait_closed(&self) {
        // The sender lives as long as the tunnel.
        let _ = self.closed.subscribe().wait_for(|closed| *closed).await;
    }

    pub(super) fn is_closed(&self) -> bool {
        *self.closed.borrow()
    }

    /// Closes this end of the tunnel; the other side notices by timeout.
    pub(super) fn close(&self) {
        self.closed.send_replace(true);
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
        let (number, ciphertext) = packet.split_first_chunk::<8>()?;
        let number = u64::from_le_bytes(*number);
        let mut message = vec![0; ciphertext.len()];
        let length = self.cipher.read_message(number, ciphertext, &mut message).ok()?;
        message.truncate(length);
        Some((number, message))
    }

    /// Sends an acknowledgement if one is due.
    async fn acknowledge(&self) {
        let due = lock(&self.delivery).take_due_acks(Instant::now());
        for packet in due.iter().filter_map(|(number, ack)| self.encrypt_packet(*number, ack)) {
            // Acknowledgements are cumulative, so losing one is harmless.
            let _ = self.uplink.client.publish(self.peer_subject.clone(), packet).await;
        }
    }

    /// Publishes packets again. Returns false if the NATS client is closed.
    async fn retransmit(&self, packets: Vec<Bytes>) -> bool {
        tracing::debug!(packets = packets.len(), "retransmitting unacknowledged packets");
        let _publish_guard = self.publish_lock.lock().await;
        for packet in packets {
            if self.uplink.client.publish(self.peer_subject.clone(), packet).await.is_err() {
                return false;
            }
        }
        true
    }
}

/// Decrypts incoming packets, delivers their messages in order and acknowledges them, until the
/// tunnel closes.
async fn receive(
    tunnel: Arc<Tunnel>,
    mut inbox: Subscriber,
    message_sender: mpsc::UnboundedSender<Vec<u8>>,
) {
    let receive_all = async {
        loop {
            tunnel.acknowledge().await;
            let ack_deadline = lock(&tunnel.delivery).ack_deadline();
            let packet = match ack_deadline {
                Some(deadline) => {
                    let next = tokio::time::timeout_at(deadline.into(), inbox.next()).await;
                    let Ok(packet) = next else { continue };
                    packet
                }
                None => inbox.next().await,
            };
            let Some(packet) = packet else { break };
            if packet.status == Some(StatusCode::NO_RESPONDERS) {
                lock(&tunnel.delivery).record_no_responders(Instant::now());
                continue;
            }
            let Some((number, message)) = tunnel.decrypt_packet(&packet.payload) else { continue };
            let received = lock(&tunnel.delivery).receive(number, &message, Instant::now());
            match received {
                Received::Message => {
                    if message_sender.send(message).is_err() {
                        break;
                    }
                }
                Received::Acknowledged(bytes) => {
                    let oldest = lock(&tunnel.delivery).oldest_number();
                    tunnel.release(bytes, oldest);
                }
                Received::Nothing => {}
            }
        }
    };
    tokio::select! {
        () = receive_all => tunnel.close(),
        () = tunnel.wait_closed() => {}
    }
}

/// Resends unacknowledged packets, sends keepalives, and closes the tunnel when the other side is
/// silent or absent for too long.
async fn maintain(tunnel: Arc<Tunnel>) {
    while tokio::time::timeout(TICK_INTERVAL, tunnel.wait_closed()).await.is_err() {
        let due = lock(&tunnel.delivery).tick(Instant::now());
        let stays_open = async {
            match due {
                TickAction::Nothing => true,
                TickAction::Heartbeat => tunnel.publish(&[], None).await,
                TickAction::Retransmit(packets) => tunnel.retransmit(packets).await,
                TickAction::Close => false,
            }
        };
        if matches!(tokio::time::timeout(PUBLISH_TIMEOUT, stays_open).await, Ok(false)) {
            tracing::debug!("the peer is gone; closing the tunnel");
            tunnel.close();
        }
    }
}
