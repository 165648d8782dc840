//! Times plans of long playbooks, in which every task follows commands that the plan cannot simulate.

use crate::connections::scale::time_engine;
use crate::report::{Goal, Row, median};
use ::tests::Failure;
use ::tests::program::binary_path;
use serde_json::json;
use std::path::Path;

const PAIR_COUNTS: [usize; 2] = [100, 1000];
/// Linear growth, with a margin for noise.
const MAX_GROWTH: Goal = Goal::AtMost(14.0);
/// A plan knows which paths the first program writes, but not the second.
const PROGRAMS: [(&str, &str); 2] = [("known program", "touch"), ("opaque program", "sh build.sh")];

pub(super) fn measure(rounds: usize) -> Result<Vec<Row>, Failure> {
    let directory = tempfile::tempdir()?;
    let arguments = ["plan", "-c", "local", "-i", "localhost,", "site.yaml"];
    let plan = || {
        time_engine(&binary_path("engine"), directory.path(), &arguments)
            .map(|(seconds, _)| seconds)
    };
    // Filling the caches would slow the smaller plan down, and so hide the growth.
    write_playbook(directory.path(), "touch", 1)?;
    plan()?;
    let mut rows = Vec::new();
    for (name, program) in PROGRAMS {
        let (mut row, mut times) = (Row::new(name), Vec::new());
        for count in PAIR_COUNTS {
            write_playbook(directory.path(), program, count)?;
            let seconds = median((0..rounds).map(|_| plan()).collect::<Result<_, _>>()?);
            row = row.metric(format!("{count} pairs"), seconds, "s", None);
            times.push(seconds);
        }
        rows.push(row.metric("growth", times[1] / times[0], "x", Some(MAX_GROWTH)));
    }
    Ok(rows)
}

/// Writes `count` pairs of a `command` with `creates` and a `copy`.
fn write_playbook(directory: &Path, program: &str, count: usize) -> std::io::Result<()> {
    let pair = |number: usize| {
        let [made, copied] =
            ["made", "copied"].map(|name| format!("{}/{name}-{number}", directory.display()));
        [
            json!({"command": {"cmd": format!("{program} {made}"), "creates": made}}),
            json!({"copy": {"content": format!("{number}\n"), "dest": copied}}),
        ]
    };
    let tasks: Vec<_> = (0..count).flat_map(pair).collect();
    let playbook = json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]);
    std::fs::write(directory.join("site.yaml"), playbook.to_string())
}
