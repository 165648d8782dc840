//! Complete runs on real hosts: plans, pipelining, interruptions and secrets.

mod bus_faults;
mod canary;
mod contract;
mod current_systems;
mod fresh;
mod guarantees;
mod handover;
mod interrupted;
mod libraries;
mod observe;
mod observed_state;
mod packages;
mod pipeline;
mod plans;
mod python_modules;
mod resume;
mod rolling;
mod rules;
mod snapshots;
mod speculation;
mod tampering;
mod team_model;
mod tools;
mod undo;

/// Returns the points that an environment variable selects: `all` of `count`, or a list.
fn fault_points(variable: &str, count: usize, default: &[usize]) -> Vec<usize> {
    match std::env::var(variable).unwrap_or_default().as_str() {
        "" => default.to_vec(),
        "all" => (0..count).collect(),
        list => list.split_terminator(',').map(|point| point.parse().expect(variable)).collect(),
    }
}
mod whole_plans;
