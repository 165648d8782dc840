//! Simulates both ends of a tunnel over a network that loses, duplicates and reorders packets. Time
//! is virtual, and each run depends only on its seed.

use super::*;
use std::collections::{BTreeMap, HashSet};
use std::ops::Range;

const STEP: Duration = Duration::from_millis(20);
const STEPS_PER_SECOND: u64 = 50;

/// A xorshift generator.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 16) % limit
    }

    fn happens(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }
}

#[derive(Debug, Default, Clone)]
struct Faults {
    loss_percent: u64,
    duplication_percent: u64,
    reordering_percent: u64,
    /// The seconds during which every packet is lost.
    outage: Range<u64>,
    /// How long every packet is queued.
    delay_seconds: u64,
}

struct Endpoint {
    delivery: DeliveryState,
    /// The messages still to send. Each is its index and the share of the window that it takes.
    unsent: VecDeque<(u32, usize)>,
    free_window: usize,
    used_numbers: HashSet<u64>,
    delivered: Vec<u32>,
    retransmitted: usize,
    closed_at_second: Option<u64>,
}

impl Endpoint {
    fn packet(&mut self, number: u64, message: &[u8]) -> Bytes {
        assert!(self.used_numbers.insert(number), "the nonce {number} is used twice");
        [&number.to_le_bytes()[..], message].concat().into()
    }

    fn send(&mut self, message: &[u8], window_bytes: usize, now: Instant) -> Bytes {
        let packet = self.packet(self.delivery.next_number(), message);
        self.delivery.record_sent(packet.clone(), window_bytes, now);
        packet
    }

    fn receive(&mut self, packet: &[u8], now: Instant) {
        let (number, message) = packet.split_first_chunk::<8>().unwrap();
        match self.delivery.receive(u64::from_le_bytes(*number), message, now) {
            Received::Message => {
                self.delivered.push(u32::from_le_bytes(message.try_into().unwrap()));
            }
            Received::Acknowledged(bytes) => self.free_window += bytes,
            Received::Nothing => {}
        }
        assert!(self.free_window <= WINDOW_BYTES, "a packet has freed its share twice");
    }

    /// Returns the packets that this end publishes in one step.
    fn publish(&mut self, step: u64, now: Instant) -> Vec<Bytes> {
        let mut packets = Vec::new();
        for (number, message) in self.delivery.take_due_acks(now) {
            packets.push(self.packet(number, &message));
        }
        while let Some(&(index, window_bytes)) = self.unsent.front()
            && window_bytes <= self.free_window
        {
            self.unsent.pop_front();
            self.free_window -= window_bytes;
            packets.push(self.send(&index.to_le_bytes(), window_bytes, now));
        }
        if step.is_multiple_of(STEPS_PER_SECOND) {
            match self.delivery.tick(now) {
                TickAction::Nothing => {}
                TickAction::Heartbeat => packets.push(self.send(&[], 0, now)),
                TickAction::Retransmit(again) => {
                    self.retransmitted += again.len();
                    packets.extend(again);
                }
                TickAction::Close => self.closed_at_second = Some(step / STEPS_PER_SECOND),
            }
        }
        packets
    }
}

/// Lets each end send `count` messages, for `seconds` of virtual time.
fn simulate(seed: u64, faults: &Faults, count: u32, seconds: u64) -> [Endpoint; 2] {
    let mut random = Random(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
    let mut now = Instant::now();
    let mut ends = [(); 2].map(|()| Endpoint {
        delivery: DeliveryState::new(now),
        unsent: (0..count)
            .map(|index| (index, 40_000 + random.below(20_000) as usize + MESSAGE_OVERHEAD_BYTES))
            .collect(),
        free_window: WINDOW_BYTES,
        used_numbers: HashSet::new(),
        delivered: Vec::new(),
        retransmitted: 0,
        closed_at_second: None,
    });
    // The packets under way and their recipients, by the step in which they arrive.
    let mut network: BTreeMap<u64, Vec<(usize, Bytes)>> = BTreeMap::new();
    for step in 0..seconds * STEPS_PER_SECOND {
        for (recipient, packet) in network.remove(&step).unwrap_or_default() {
            ends[recipient].receive(&packet, now);
        }
        let is_down = faults.outage.contains(&(step / STEPS_PER_SECOND));
        for (sender, end) in ends.iter_mut().enumerate() {
            if end.closed_at_second.is_some() {
                continue;
            }
            for packet in end.publish(step, now) {
                for _ in 0..=u8::from(random.happens(faults.duplication_percent)) {
                    if is_down || random.happens(faults.loss_percent) {
                        continue;
                    }
                    let is_late = random.happens(faults.reordering_percent);
                    let delay = if is_late { random.below(8 * STEPS_PER_SECOND) } else { 0 };
                    network
                        .entry(step + 1 + delay + faults.delay_seconds * STEPS_PER_SECOND)
                        .or_default()
                        .push((1 - sender, packet.clone()));
                }
            }
        }
        now += STEP;
    }
    ends
}

#[test]
fn messages_arrive_once_and_in_order_despite_faults() {
    // This is more than the window holds.
    let count = 250;
    for seed in 0..24 {
        let faults = Faults {
            loss_percent: 1 + seed % 4 * 3,
            duplication_percent: seed % 3 * 15,
            reordering_percent: seed % 5 * 2,
            outage: seed % 6..seed % 6 + seed % 2 * 30,
            delay_seconds: 0,
        };
        for end in simulate(seed, &faults, count, 400) {
            let context = format!("seed {seed}, {faults:?}");
            assert_eq!(end.closed_at_second, None, "{context}");
            assert_eq!(end.delivered, (0..count).collect::<Vec<_>>(), "{context}");
            assert_eq!(end.free_window, WINDOW_BYTES, "{context}");
        }
    }
}

#[test]
fn a_reliable_network_needs_no_retransmission_and_stays_open_while_idle() {
    for end in simulate(1, &Faults::default(), 1000, 200) {
        assert_eq!((end.delivered.len(), end.retransmitted, end.closed_at_second), (1000, 0, None));
    }
}

#[test]
fn a_long_outage_fills_the_window_and_closes_both_ends() {
    for end in simulate(1, &Faults { outage: 0..100, ..Faults::default() }, 250, 100) {
        assert!(end.free_window < 61_024 && !end.unsent.is_empty());
        assert_eq!(end.closed_at_second, Some(61));
    }
}

#[test]
fn queued_packets_are_not_sent_again() {
    for end in simulate(1, &Faults { delay_seconds: 8, ..Faults::default() }, 1000, 200) {
        assert_eq!((end.delivered.len(), end.retransmitted, end.closed_at_second), (1000, 0, None));
    }
}

#[test]
fn a_lost_last_packet_is_sent_again_long_before_the_timer() {
    for end in simulate(1, &Faults { outage: 0..1, ..Faults::default() }, 1, 6) {
        assert_eq!(end.delivered, [0]);
    }
}

#[test]
fn a_peer_without_a_subscription_is_given_up_unless_it_returns() {
    let start = Instant::now();
    let at = |second: u32| start + TICK_INTERVAL * second;
    let mut delivery = DeliveryState::new(start);
    delivery.record_no_responders(at(1));
    delivery.receive(0, b"back", at(9));
    assert_ne!(delivery.tick(at(12)), TickAction::Close);
    delivery.record_no_responders(at(13));
    delivery.record_no_responders(at(20));
    assert_eq!(delivery.tick(at(24)), TickAction::Close);
}
