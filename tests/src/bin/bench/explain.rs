//! Times `engine explain` on a large inventory.

use super::Failure;
use super::inventory::median_seconds;
use super::report::{Goal, Row};
use std::fmt::Write;
use std::path::Path;
use tests::inventories;
use tests::program::binary_path;

const MAX_SECONDS: Goal = Goal::AtMost(1.0);
const HOST: &str = "node00000.example.org";
/// The number of tasks before the one that is explained.
const OTHER_TASKS: usize = 99;

pub(super) fn measure(hosts: usize, rounds: usize) -> Result<Vec<Row>, Failure> {
    let directory = tempfile::tempdir()?;
    inventories::write(directory.path(), hosts)?;
    write_playbook(directory.path())?;
    let path = |name: &str| directory.path().join(name).display().to_string();
    let (inventory, playbook) = (path("hosts.yaml"), path("site.yaml"));
    let common = ["explain", "--facts", "never", "-i", &inventory, "-p", &playbook];
    let questions: [(&str, &[&str]); 5] = [
        ("a variable of one host", &[HOST, "url"]),
        ("as seen by a task", &[HOST, "url", "--task", "Configure"]),
        ("a resource", &[HOST, "/etc/app.conf"]),
        ("all hosts, few values", &["all", "port"]),
        ("all hosts, a value for each", &["all", "url"]),
    ];
    let mut rows = Vec::new();
    for (scenario, question) in questions {
        let time =
            median_seconds(&binary_path("engine"), &[&common[..], question].concat(), rounds)?;
        rows.push(Row::new(format!("{hosts} hosts: {scenario}")).metric(
            "engine",
            time,
            "s",
            Some(MAX_SECONDS),
        ));
    }
    Ok(rows)
}

/// Writes a playbook whose role has a default that depends on host and group variables.
fn write_playbook(directory: &Path) -> Result<(), Failure> {
    let mut tasks = String::new();
    for number in 0..OTHER_TASKS {
        writeln!(tasks, "- copy: {{dest: /etc/app.d/{number}, content: \"{{{{ url }}}}\"}}")?;
    }
    tasks.push_str("- {name: Configure, template: {src: app.j2, dest: /etc/app.conf}}\n");
    for (name, text) in [
        ("site.yaml", "- hosts: all\n  roles: [app]\n"),
        (
            "roles/app/defaults/main.yaml",
            "port: 80\nurl: \"http://{{ ansible_host }}:{{ port }}\"\n",
        ),
        ("roles/app/templates/app.j2", "url {{ url }}\nrack {{ rack }}\n"),
        ("roles/app/tasks/main.yaml", &tasks),
    ] {
        let path = directory.join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(directory))?;
        std::fs::write(path, text)?;
    }
    Ok(())
}
