//! What `apply` does and reports.

mod binary_data;
mod crowd;
mod familiar;
mod handlers;
mod ledger;
mod messages;
mod profile;
mod projects;
mod report;
mod resume;
mod role_calls;
mod run_task;
mod ssh;
mod tags;
mod trial;
mod vms;
