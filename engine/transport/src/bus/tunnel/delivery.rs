//! Ordering, acknowledgements, retransmission and keepalives for one end of a tunnel. This does no
//! I/O and reads no clock, so that it can be simulated.
//!
//! A packet that is not acknowledged may only be queued. So the sender follows it with an empty one. If
//! that arrives first, the receiver reports the gap, and only then is anything sent again.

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
/// How often an empty packet follows those that wait for their acknowledgement.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);
/// The last resort, for peers that report no gaps. The delay doubles until a packet is acknowledged.
const RETRANSMIT_AFTER: Duration = Duration::from_secs(20);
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
    retransmit_after: Duration,
    /// The number of the first packet that was sent after the last retransmission. A gap before an
    /// earlier one is already being filled.
    first_since_retransmission: u64,
    has_reported_gap: bool,
    /// The last packet that has arrived ahead of its turn since the last acknowledgement.
    early_number: Option<u64>,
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
            retransmit_after: RETRANSMIT_AFTER,
            first_since_retransmission: 0,
            has_reported_gap: false,
            early_number: None,
            no_responders_since: None,
        }
    }

    /// Returns the sequence number for the next packet.
    pub(super) fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Returns the sequence number of the first packet that is not acknowledged.
    pub(super) fn oldest_number(&self) -> u64 {
        self.next_number - self.in_flight.len() as u64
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
            return match message.as_chunks::<8>() {
                (&[expected], []) => Received::Acknowledged(
                    self.release_packets_below(u64::from_le_bytes(expected), now),
                ),
                (&[expected, early], []) => {
                    self.has_reported_gap |= u64::from_le_bytes(expected) >= self.oldest_number()
                        && u64::from_le_bytes(early) >= self.first_since_retransmission;
                    Received::Nothing
                }
                _ => Received::Nothing,
            };
        }
        self.unacknowledged += 1;
        self.ack_deadline.get_or_insert(now + ACK_DELAY);
        if self.unacknowledged >= ACK_EVERY {
            self.ack_deadline = Some(now);
        }
        // Drop duplicates, which follow a late acknowledgement, and out-of-order packets, which are
        // retransmitted after the lost one.
        if number != self.expected_number {
            if number > self.expected_number {
                self.early_number = self.early_number.max(Some(number));
            }
            return Received::Nothing;
        }
        self.expected_number += 1;
        if message.is_empty() { Received::Nothing } else { Received::Message }
    }

    /// Returns when the next acknowledgement is due, if there is anything to acknowledge.
    pub(super) fn ack_deadline(&self) -> Option<Instant> {
        self.ack_deadline
    }

    /// Returns the sequence number and message of an acknowledgement if one is due, and of the report of a
    /// gap if there is one. Older peers ignore the report.
    pub(super) fn take_due_acks(&mut self, now: Instant) -> Vec<(u64, Vec<u8>)> {
        if self.ack_deadline.take_if(|deadline| *deadline <= now).is_none() {
            return Vec::new();
        }
        self.unacknowledged = 0;
        let expected = self.expected_number.to_le_bytes();
        let early = self.early_number.take().filter(|early| *early >= self.expected_number);
        let gap = early.map(|early| [expected, early.to_le_bytes()].concat());
        let number = |message| {
            self.last_ack_number += 1;
            (self.last_ack_number, message)
        };
        std::iter::once(expected.to_vec()).chain(gap).map(number).collect()
    }

    /// Checks the timers.
    pub(super) fn tick(&mut self, now: Instant) -> TickAction {
        let is_absent =
            self.no_responders_since.is_some_and(|since| now - since > NO_RESPONDERS_TIMEOUT);
        if is_absent || now - self.last_received > SILENCE_TIMEOUT {
            return TickAction::Close;
        }
        let (has_gap, waited) =
            (std::mem::take(&mut self.has_reported_gap), now - self.waiting_since);
        let idle = now - self.last_sent;
        if self.in_flight.is_empty() {
            return if idle > HEARTBEAT_INTERVAL {
                TickAction::Heartbeat
            } else {
                TickAction::Nothing
            };
        }
        if has_gap || waited > self.retransmit_after {
            if !has_gap {
                self.retransmit_after *= 2;
            }
            (self.waiting_since, self.first_since_retransmission) = (now, self.next_number);
            TickAction::Retransmit(
                self.in_flight.iter().map(|(packet, _)| packet.clone()).collect(),
            )
        } else if waited.min(idle) >= PROBE_INTERVAL {
            TickAction::Heartbeat
        } else {
            TickAction::Nothing
        }
    }

    /// Drops the packets numbered below `number`, and returns their share of the window.
    fn release_packets_below(&mut self, number: u64, now: Instant) -> usize {
        let (mut freed, mut oldest) = (0, self.oldest_number());
        while oldest < number
            && let Some((_, window_bytes)) = self.in_flight.pop_front()
        {
            freed += window_bytes;
            oldest += 1;
            (self.waiting_since, self.retransmit_after) = (now, RETRANSMIT_AFTER);
        }
        freed
    }
}

#[cfg(test)]
mod tests;
