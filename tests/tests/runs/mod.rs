//! Complete runs on real hosts: plans, pipelining, interruptions and secrets.

mod bus_faults;
mod canary;
mod contract;
mod fresh;
mod handover;
mod interrupted;
mod libraries;
mod packages;
mod pipeline;
mod plans;
mod python_modules;
mod resume;
mod rules;
mod snapshots;
mod tools;
mod undo;
