//! Ordering, acknowledgements, retransmission and keepalives for one end of a tunnel. This does no
//! I/O and reads no clock, so that it can be simulated.

use bytes::Bytes;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The maximum number of unacknowledged bytes in flight.
pub(super) const WINDOW_BYTES: usize = 8 << 20;
/// Each message uses this much of the window on top of its payload, so that many small messages
/// cannot overrun a broker.
pub(super) const MESSAGE_OVERHEAD_BYTES: usize = 1 << 10;
/// How often to call [`DeliveryState::tick`].
pub(super) const TICK_INTERVAL: Duration = Duration::from_secs(1);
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

/// What one end has sent and received.
pub(super) struct DeliveryState {
    /// The sequence number of the next packet to send.
    next_number: u64,
    /// The sequence number of the last acknowledgement. Numbers are nonces, so none is used twice.
    last_ack_number: u64,
    /// Unacknowledged packets, each with its share of the window.
    in_flight: VecDeque<(Bytes, usize)>,
    /// The sequence number of the next packet to deliver.
    expected_number: u64,
    /// The packets received since the last acknowledgement, and when the next one is due.
    unacknowledged: u32,
    ack_deadline: Option<Instant>,
    last_sent: Instant,
    last_received: Instant,
    /// When the oldest packet in flight began to wait for its acknowledgement.
    waiting_since: Instant,
    /// When NATS first reported no responders at the other end.
    no_responders_since: Option<Instant>,
}

/// What to do with a received packet.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Received {
    /// Deliver its message.
    Message,
    /// Return this many bytes to the send window.
    Acknowledged(usize),
    /// Drop it.
    Nothing,
}

/// What is due at a tick.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum TickAction {
    Nothing,
    /// Send an empty message, without waiting for the window.
    Heartbeat,
    /// Send these packets again.
    Retransmit(Vec<Bytes>),
    /// The peer is gone.
    Close,
}

impl DeliveryState {
    pub(super) fn new(now: Instant) -> DeliveryState {
        DeliveryState {
            next_number: 0,
            last_ack_number: FIRST_ACK_NUMBER,
            in_flight: VecDeque::new(),
            expected_number: 0,
            unacknowledged: 0,
            ack_deadline: None,
            last_sent: now,
            last_received: now,
            waiting_since: now,
            no_responders_since: None,
        }
    }

    /// Returns the sequence number for the next packet.
    pub(super) fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Keeps the packet with the next number until it is acknowledged. It occupies `window_bytes`
    /// of the send window.
    pub(super) fn record_sent(&mut self, packet: Bytes, window_bytes: usize, now: Instant) {
        self.next_number += 1;
        self.last_sent = now;
        if self.in_flight.is_empty() {
            self.waiting_since = now;
        }
        self.in_flight.push_back((packet, window_bytes));
    }

    /// Records that NATS found no subscriber for a packet.
    pub(super) fn record_no_responders(&mut self, now: Instant) {
        self.no_responders_since.get_or_insert(now);
    }

    /// Processes an authenticated packet.
    pub(super) fn receive(&mut self, number: u64, message: &[u8], now: Instant) -> Received {
        (self.last_received, self.no_responders_since) = (now, None);
        if number >= FIRST_ACK_NUMBER {
            let Ok(acknowledged_below) = message.try_into().map(u64::from_le_bytes) else {
                return Received::Nothing;
            };
            return Received::Acknowledged(self.release_packets_below(acknowledged_below, now));
        }
        self.unacknowledged += 1;
        self.ack_deadline.get_or_insert(now + ACK_DELAY);
        if self.unacknowledged >= ACK_EVERY {
            self.ack_deadline = Some(now);
        }
        // Drop duplicates, which follow a late acknowledgement, and out-of-order packets, which are
        // retransmitted after the lost one.
        if number != self.expected_number {
            return Received::Nothing;
        }
        self.expected_number += 1;
        if message.is_empty() { Received::Nothing } else { Received::Message }
    }

    /// Returns when the next acknowledgement is due, if there is anything to acknowledge.
    pub(super) fn ack_deadline(&self) -> Option<Instant> {
        self.ack_deadline
    }

    /// Returns the sequence number and message of an acknowledgement, if one is due.
    pub(super) fn take_due_ack(&mut self, now: Instant) -> Option<(u64, [u8; 8])> {
        self.ack_deadline.take_if(|deadline| *deadline <= now)?;
        self.unacknowledged = 0;
        self.last_ack_number += 1;
        Some((self.last_ack_number, self.expected_number.to_le_bytes()))
    }

    /// Checks the timers.
    pub(super) fn tick(&mut self, now: Instant) -> TickAction {
        let is_absent =
            self.no_responders_since.is_some_and(|since| now - since > NO_RESPONDERS_TIMEOUT);
        if is_absent || now - self.last_received > SILENCE_TIMEOUT {
            TickAction::Close
        } else if !self.in_flight.is_empty() && now - self.waiting_since > RETRANSMIT_AFTER {
            self.waiting_since = now;
            TickAction::Retransmit(
                self.in_flight.iter().map(|(packet, _)| packet.clone()).collect(),
            )
        } else if self.in_flight.is_empty() && now - self.last_sent > HEARTBEAT_INTERVAL {
            TickAction::Heartbeat
        } else {
            TickAction::Nothing
        }
    }

    /// Drops the packets numbered below `number`, and returns their share of the window.
    fn release_packets_below(&mut self, number: u64, now: Instant) -> usize {
        let (mut freed, mut oldest) = (0, self.next_number - self.in_flight.len() as u64);
        while oldest < number
            && let Some((_, window_bytes)) = self.in_flight.pop_front()
        {
            freed += window_bytes;
            oldest += 1;
            self.waiting_since = now;
        }
        freed
    }
}

#[cfg(test)]
mod tests;
