//! Bulk workloads: small files in a loop, a directory, one large file, skipped tasks and includes.

use super::peers::mitogen_env;
use super::report::{Goal, Row, log_duration, median};
use ::tests::program::binary_path;
use ::tests::{Failure, Hosts};
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

/// The workload that is also timed with plain ssh.
const LARGE_FILE: &str = "MiB in one file";

/// Each workload's description and full size.
const WORKLOADS: [(&str, usize); 5] = [
    ("small files in a loop", 1000),
    ("files in a directory", 5000),
    (LARGE_FILE, 1024),
    ("skipped tasks", 100),
    ("included files", 1000),
];

/// The required speedup over each peer, in general and for the large file, for which even plain ssh
/// is only ten times as fast. At the default size, much of engine's time is the agent's upload.
const PEERS: [(&str, [f64; 2]); 2] = [("ansible-core", [20.0, 2.5]), ("mitogen", [3.0, 2.5])];

/// Times each workload on one host, with its size divided by `divisor`.
pub(super) fn measure(divisor: usize, rounds: usize, bin_dir: &Path) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start_with(1, &["python3"])?;
    let directory = tempfile::tempdir()?;
    let mitogen_vars = mitogen_env(bin_dir)?;
    let mut rows = Vec::new();
    for (number, (workload, full_size)) in WORKLOADS.iter().enumerate() {
        let count = (full_size / divisor).max(1);
        let playbook = directory.path().join("site.yaml");
        std::fs::write(&playbook, prepare_workload(number, count, directory.path())?)?;
        let mut engine = Command::new(binary_path("engine"));
        engine.args(["apply", "--yes"]);
        let mut core = Command::new(bin_dir.join("ansible-playbook"));
        core.env("ANSIBLE_PIPELINING", "True")
            .env("ANSIBLE_PYTHON_INTERPRETER", "/usr/bin/python3");
        let mut with_mitogen = Command::new(bin_dir.join("ansible-playbook"));
        with_mitogen
            .env("ANSIBLE_PYTHON_INTERPRETER", "/usr/bin/python3")
            .envs(mitogen_vars.iter().cloned());
        let mut commands = vec![("engine", engine), (PEERS[0].0, core), (PEERS[1].0, with_mitogen)];
        for (_, command) in &mut commands {
            command.arg("-i").arg(hosts.directory().join("inventory.yaml")).arg(&playbook);
        }
        if *workload == LARGE_FILE {
            // Plain ssh gives the lower bound for a file of this size.
            let mut ssh = Command::new("sh");
            let line = format!(
                "exec ssh -F {} node-0 'cat >/srv/large' <{}/large",
                hosts.ssh_config().display(),
                directory.path().display()
            );
            ssh.args(["-c", &line]);
            commands.push(("ssh", ssh));
        }
        let mut times = vec![Vec::new(); commands.len()];
        for _ in 0..rounds {
            for ((name, command), times) in commands.iter_mut().zip(&mut times) {
                hosts.reset()?;
                let start = Instant::now();
                let output = command.env("HOME", directory.path()).stdin(Stdio::null()).output()?;
                if !output.status.success() {
                    let printed = String::from_utf8_lossy(&output.stdout).into_owned()
                        + &String::from_utf8_lossy(&output.stderr);
                    return Err(format!("{name} failed at {workload}:\n{printed}").into());
                }
                let seconds = start.elapsed().as_secs_f64();
                log_duration(&format!("{count} {workload}"), name, seconds);
                times.push(seconds);
            }
        }
        let mut row = Row::new(format!("{count} {workload}"));
        let mut engine_time = f64::NAN;
        for ((name, _), times) in commands.iter().zip(times) {
            let time = median(times);
            row = row.metric(*name, time, "s", None);
            if *name == "engine" {
                engine_time = time;
            }
            if let Some((_, goals)) = PEERS.iter().find(|(peer, _)| peer == name) {
                let goal = goals[usize::from(*workload == LARGE_FILE)];
                row = row.metric(
                    format!("{name} / engine"),
                    time / engine_time,
                    "x",
                    Some(Goal::AtLeast(goal)),
                );
            }
        }
        rows.push(row);
    }
    Ok(rows)
}

/// Returns a workload's playbook and writes the files that it needs to `directory`.
fn prepare_workload(number: usize, count: usize, directory: &Path) -> Result<String, Failure> {
    let head = "- hosts: all\n  gather_facts: false\n  tasks:\n";
    let loop_clause = format!("      loop: \"{{{{ range({count}) | list }}}}\"\n");
    Ok(match number {
        0 => format!(
            "{head}    - copy: {{content: \"{{{{ item }}}}\\n\", dest: \"/srv/file-{{{{ item }}}}\"}}\n{loop_clause}"
        ),
        1 => {
            for file in 0..count {
                let path =
                    directory.join("tree").join(format!("{}", file / 100)).join(format!("{file}"));
                std::fs::create_dir_all(path.parent().unwrap_or(directory))?;
                std::fs::write(path, format!("{file}\n").repeat(100))?;
            }
            format!("{head}    - copy: {{src: {}/tree, dest: /srv/}}\n", directory.display())
        }
        2 => {
            // Incompressible data.
            let mut file = std::fs::File::create(directory.join("large"))?;
            let mut state = 0x9E37_79B9_7F4A_7C15_u64;
            for _ in 0..count {
                let mut piece = Vec::with_capacity(1 << 20);
                while piece.len() < 1 << 20 {
                    state ^= state << 13;
                    state ^= state >> 7;
                    state ^= state << 17;
                    piece.extend_from_slice(&state.to_le_bytes());
                }
                file.write_all(&piece)?;
            }
            format!("{head}    - copy: {{src: {}/large, dest: /srv/large}}\n", directory.display())
        }
        3 => format!(
            "{head}{}",
            "    - command: echo\n      when: inventory_hostname == 'nobody'\n".repeat(count)
        ),
        _ => {
            std::fs::write(directory.join("one.yaml"), "- set_fact: {last: \"{{ item }}\"}\n")?;
            format!("{head}    - include_tasks: one.yaml\n{loop_clause}")
        }
    })
}
