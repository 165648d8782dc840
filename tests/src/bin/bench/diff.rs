//! Compares `engine diff` with a plan for as many simulated hosts.

use super::Failure;
use super::connections::scale;
use super::fleet;
use super::report::{Goal, Row};
use std::fs;
use std::path::Path;
use std::process::Command;
use tests::inventories;
use tests::program::binary_path;

/// The goal for a diff's duration, relative to a plan's. A diff evaluates two revisions.
const MAX_RATIO_TO_PLAN: Goal = Goal::AtMost(2.0);
const MAX_MEBIBYTES: Goal = Goal::AtMost(1024.0);

pub(super) fn measure(hosts: usize, tasks: usize) -> Result<Vec<Row>, Failure> {
    let temporary = tempfile::tempdir()?;
    let (directory, engine) = (temporary.path(), binary_path("engine"));
    inventories::write(directory, hosts)?;
    scale::write_playbook(directory, tasks)?;
    git(directory, &["init", "--quiet"])?;
    git(directory, &["add", "--all"])?;
    git(directory, &["commit", "--quiet", "--message", "Base"])?;
    // This changes every tenth task on every host.
    let template = directory.join("service.j2");
    fs::write(&template, fs::read_to_string(&template)? + "rack = {{ rack }}\n")?;
    let arguments = ["diff", "-i", "hosts.yaml", "--base", "HEAD"];
    let (seconds, memory) = scale::time_engine(&engine, directory, &arguments)?;
    fleet::listen(&directory.join("fleet"))?;
    let (plan_seconds, plan_memory) = scale::time_plan(&engine, directory)?;
    let size = format!("{tasks} tasks on {hosts} hosts");
    let plan = Row::new(format!("plan, {size}")).metric("time", plan_seconds, "s", None).metric(
        "memory",
        plan_memory / 1024.0,
        "MiB",
        None,
    );
    let diff = Row::new(format!("diff, {size}"))
        .metric("time", seconds, "s", None)
        .metric("memory", memory / 1024.0, "MiB", Some(MAX_MEBIBYTES))
        .metric("vs plan", seconds / plan_seconds, "x", Some(MAX_RATIO_TO_PLAN));
    Ok(vec![plan, diff])
}

fn git(directory: &Path, arguments: &[&str]) -> Result<(), Failure> {
    let mut command = Command::new("git");
    command.args(["-c", "user.name=Bench", "-c", "user.email=bench@example.org"]).args(arguments);
    let status = command.current_dir(directory).env("HOME", directory).status()?;
    if status.success() { Ok(()) } else { Err(format!("git {arguments:?} failed").into()) }
}
