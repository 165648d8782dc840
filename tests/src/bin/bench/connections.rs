//! Connection benchmarks: how cost grows with the number of hosts and with latency.

pub(super) mod aliases;
pub(super) mod bus;
pub(super) mod chunk_log;
pub(super) mod first_contact;
pub(super) mod latency;
pub(super) mod other_users;
pub(super) mod round_trips;
pub(super) mod scale;
mod shared_link;
pub(super) mod workers;
