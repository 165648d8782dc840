//! Connection benchmarks: how cost grows with the number of hosts and with latency.

pub(super) mod contact;
pub(super) mod link;
pub(super) mod names;
pub(super) mod scale;
pub(super) mod workers;
