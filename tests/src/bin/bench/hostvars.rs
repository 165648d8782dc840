//! Times filters that receive all of `hostvars` but read one value of it.

use super::Failure;
use super::inventory::median_seconds;
use super::report::{Goal, Row};
use serde_json::{Map, json};
use std::fs;
use std::path::Path;
use tests::program::binary_path;

const HOST_COUNTS: [usize; 2] = [10, 100];
const VARIABLES_PER_HOST: usize = 250;
/// Ten times the hosts read ten times the data.
const MAX_GROWTH: Goal = Goal::AtMost(12.0);

const FILTER: &str = "class FilterModule:\n    def filters(self) -> dict:\n        return {'first_value': lambda hosts, name: hosts[name]['value0']}\n";
const EXPRESSIONS: [(&str, &str); 2] = [
    ("json_query", "hostvars | json_query(inventory_hostname ~ '.value0')"),
    ("Python filter", "hostvars | first_value(inventory_hostname)"),
];

pub(super) fn measure(rounds: usize) -> Result<Vec<Row>, Failure> {
    let mut rows = Vec::new();
    for (name, expression) in EXPRESSIONS {
        let (mut row, mut times) = (Row::new(name), Vec::new());
        for host_count in HOST_COUNTS {
            let directory = tempfile::tempdir()?;
            write_project(directory.path(), host_count, expression)?;
            let path = |name: &str| directory.path().join(name).display().to_string();
            let arguments = ["plan", "-i", &path("hosts.json"), &path("site.yaml")];
            let seconds = median_seconds(&binary_path("engine"), &arguments, rounds)?;
            row = row.metric(format!("{host_count} hosts"), seconds, "s", None);
            times.push(seconds);
        }
        rows.push(row.metric("growth", times[1] / times[0], "x", Some(MAX_GROWTH)));
    }
    Ok(rows)
}

/// Writes a project that contacts no host.
fn write_project(directory: &Path, host_count: usize, expression: &str) -> Result<(), Failure> {
    let variables: Map<_, _> = (0..VARIABLES_PER_HOST)
        .map(|number| (format!("value{number}"), json!("{{ inventory_hostname }}")))
        .collect();
    let hosts: Map<_, _> =
        (0..host_count).map(|number| (format!("node{number}"), json!({}))).collect();
    let inventory = json!({"all": {"hosts": hosts, "vars": variables}});
    let task = json!({"assert": {"that": format!("({expression}) == inventory_hostname")}});
    let playbook = json!([{"hosts": "all", "gather_facts": false, "tasks": [task]}]);
    fs::write(directory.join("hosts.json"), inventory.to_string())?;
    fs::write(directory.join("site.yaml"), playbook.to_string())?;
    fs::create_dir(directory.join("filter_plugins"))?;
    Ok(fs::write(directory.join("filter_plugins/first_value.py"), FILTER)?)
}
