//! Bulk workloads: small files in a loop, a directory, one large file, skipped tasks and includes.

use super::peers::mitogen;
use super::report::{Goal, Row, log_duration, median};
use ::tests::program::built;
use ::tests::{Failure, Hosts};
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

/// The workload that is also timed with plain ssh.
const LARGE: &str = "MiB in one file";

/// Each workload's description and full size.
const LOADS: [(&str, usize); 5] = [
    ("small files in a loop", 1000),
    ("files in a directory", 5000),
    (LARGE, 1024),
    ("skipped tasks", 100),
    ("included files", 1000),
];

/// The required speedup over each peer, in general and for the large file, for which even plain ssh
/// is only nine times as fast.
const PEERS: [(&str, [f64; 2]); 2] = [("ansible-core", [20.0, 6.0]), ("mitogen", [5.0, 5.0])];

/// Times each workload on one host, with its size divided by `divisor`.
pub(super) fn measure(part: usize, rounds: usize, programs: &Path) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start_with(1, &["python3"])?;
    let folder = tempfile::tempdir()?;
    let strategies = mitogen(programs)?;
    let mut rows = Vec::new();
    for (number, (what, whole)) in LOADS.iter().enumerate() {
        let count = (whole / part).max(1);
        let playbook = folder.path().join("site.yaml");
        std::fs::write(&playbook, load(number, count, folder.path())?)?;
        let mut engine = Command::new(built("engine"));
        engine.args(["apply", "--yes"]);
        let mut core = Command::new(programs.join("ansible-playbook"));
        core.env("ANSIBLE_PIPELINING", "True")
            .env("ANSIBLE_PYTHON_INTERPRETER", "/usr/bin/python3");
        let mut with_mitogen = Command::new(programs.join("ansible-playbook"));
        with_mitogen
            .env("ANSIBLE_PYTHON_INTERPRETER", "/usr/bin/python3")
            .envs(strategies.iter().cloned());
        let mut commands = vec![("engine", engine), (PEERS[0].0, core), (PEERS[1].0, with_mitogen)];
        for (_, command) in &mut commands {
            command.arg("-i").arg(hosts.folder().join("inventory.yaml")).arg(&playbook);
        }
        if *what == LARGE {
            // Plain ssh gives the lower bound for a file of this size.
            let mut ssh = Command::new("sh");
            let line = format!(
                "exec ssh -F {} node-0 'cat >/srv/large' <{}/large",
                hosts.ssh_config().display(),
                folder.path().display()
            );
            ssh.args(["-c", &line]);
            commands.push(("ssh", ssh));
        }
        let mut times = vec![Vec::new(); commands.len()];
        for _ in 0..rounds {
            for ((name, command), times) in commands.iter_mut().zip(&mut times) {
                hosts.reset()?;
                let start = Instant::now();
                let output = command.env("HOME", folder.path()).stdin(Stdio::null()).output()?;
                if !output.status.success() {
                    let printed = String::from_utf8_lossy(&output.stdout).into_owned()
                        + &String::from_utf8_lossy(&output.stderr);
                    return Err(format!("{name} failed at {what}:\n{printed}").into());
                }
                let seconds = start.elapsed().as_secs_f64();
                log_duration(&format!("{count} {what}"), name, seconds);
                times.push(seconds);
            }
        }
        let mut row = Row::new(format!("{count} {what}"));
        let mut own = f64::NAN;
        for ((name, _), times) in commands.iter().zip(times) {
            let time = median(times);
            row = row.metric(*name, time, "s", None);
            if *name == "engine" {
                own = time;
            }
            if let Some((_, goals)) = PEERS.iter().find(|(peer, _)| peer == name) {
                let goal = goals[usize::from(*what == LARGE)];
                row = row.metric(
                    format!("{name} / engine"),
                    time / own,
                    "x",
                    Some(Goal::AtLeast(goal)),
                );
            }
        }
        rows.push(row);
    }
    Ok(rows)
}

/// Returns a workload's playbook and writes the files that it needs to `folder`.
fn load(number: usize, count: usize, folder: &Path) -> Result<String, Failure> {
    let head = "- hosts: all\n  gather_facts: false\n  tasks:\n";
    let each = format!("      loop: \"{{{{ range({count}) | list }}}}\"\n");
    Ok(match number {
        0 => format!(
            "{head}    - copy: {{content: \"{{{{ item }}}}\\n\", dest: \"/srv/file-{{{{ item }}}}\"}}\n{each}"
        ),
        1 => {
            for file in 0..count {
                let path =
                    folder.join("tree").join(format!("{}", file / 100)).join(format!("{file}"));
                std::fs::create_dir_all(path.parent().unwrap_or(folder))?;
                std::fs::write(path, format!("{file}\n").repeat(100))?;
            }
            format!("{head}    - copy: {{src: {}/tree, dest: /srv/}}\n", folder.display())
        }
        2 => {
            // Incompressible data.
            let mut file = std::fs::File::create(folder.join("large"))?;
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
            format!("{head}    - copy: {{src: {}/large, dest: /srv/large}}\n", folder.display())
        }
        3 => format!(
            "{head}{}",
            "    - command: echo\n      when: inventory_hostname == 'nobody'\n".repeat(count)
        ),
        _ => {
            std::fs::write(folder.join("one.yaml"), "- set_fact: {last: \"{{ item }}\"}\n")?;
            format!("{head}    - include_tasks: one.yaml\n{each}")
        }
    })
}
