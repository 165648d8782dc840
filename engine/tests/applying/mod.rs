//! What `apply` does and reports.

mod ansible_output;
mod binary_data;
mod handlers;
mod ledger;
mod many_hosts;
mod messages;
mod profile;
mod projects;
mod report;
mod resume;
mod resumed_checks;
mod role_calls;
mod run_task;
mod ssh;
mod tags;
mod test_command;
mod test_upgrade;
mod vms;
