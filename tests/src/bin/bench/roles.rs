//! Times planning and reapplying third-party roles on a host that is already configured.

use super::Failure;
use super::peers::{VOLANT, Volant, mitogen};
use super::report::{Goal, Row, log_duration, median};
use ::tests::Hosts;
use ::tests::program::built;
use ::tests::roles::{playbooks, provide_packages};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

/// The required speedup over each peer.
const PEERS: [(&str, f64); 2] = [("ansible-core", 20.0), ("mitogen", 5.0)];

/// Times a plan and a second apply of each role.
pub(super) fn measure(
    wanted: &[String],
    rounds: usize,
    programs: &Path,
) -> Result<Vec<Row>, Failure> {
    let hosts = Hosts::start_with(1, &["python3", "python3-apt"])?;
    let home = tempfile::tempdir()?;
    let strategies = mitogen(programs)?;
    let volant = Volant::find(&hosts, programs)?;
    let mut rows = Vec::new();
    for playbook in playbooks(wanted)? {
        let name = playbook.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        hosts.reset()?;
        provide_packages(&hosts, 0)?;
        let command_with = |program: &Path, words: &[&str]| {
            let mut command = Command::new(program);
            command.args(words).arg(&playbook);
            command
                .env("HOME", home.path())
                .envs(std::env::var_os("ENGINE_ROLES").map(|roles| ("ANSIBLE_ROLES_PATH", roles)));
            command
                .env("ANSIBLE_PIPELINING", "True")
                .env("ANSIBLE_PYTHON_INTERPRETER", "/usr/bin/python3")
                .stdin(Stdio::null());
            command
        };
        let inventory = hosts.folder().join("inventory.yaml");
        let command = |program: &Path, words: &[&str]| {
            let mut command = command_with(program, words);
            command.arg("-i").arg(&inventory);
            command
        };
        let (engine, core) = (built("engine"), programs.join("ansible-playbook"));
        seconds(command(&engine, &["apply", "--yes"]))?;
        for (what, own, theirs) in
            [("plan", &["plan"][..], &["--check"][..]), ("second apply", &["apply", "--yes"], &[])]
        {
            let mut samples = [const { Vec::new() }; 3];
            for _ in 0..rounds {
                let mut with_mitogen = command(&core, theirs);
                with_mitogen.envs(strategies.iter().cloned());
                let commands = [
                    ("engine", command(&engine, own)),
                    (PEERS[0].0, command(&core, theirs)),
                    (PEERS[1].0, with_mitogen),
                ];
                for ((program, command), samples) in commands.into_iter().zip(&mut samples) {
                    let time = seconds(command)?;
                    log_duration(&format!("{name}, {what}"), program, time);
                    samples.push(time);
                }
            }
            let [engine, core, with_mitogen] = samples.map(median);
            let mut row = Row::new(format!("{name}, {what}")).metric("engine", engine, "s", None);
            for ((peer, goal), time) in PEERS.into_iter().zip([core, with_mitogen]) {
                row = row.metric(peer, time, "s", None).metric(
                    format!("{peer} / engine"),
                    time / engine,
                    "x",
                    Some(Goal::AtLeast(goal)),
                );
            }
            // Volant has no check mode.
            if let Some(volant) = volant.as_ref().filter(|_| theirs.is_empty()) {
                let words: Vec<&str> = volant.line[1..].iter().map(String::as_str).collect();
                let times = (0..rounds).map(|_| {
                    let mut command = command_with(Path::new(&volant.line[0]), &words);
                    command.envs(volant.env.iter().cloned());
                    seconds(command)
                });
                match times.collect::<Result<Vec<f64>, Failure>>().map(median) {
                    Ok(time) => {
                        row = row.metric(VOLANT, time, "s", None).metric(
                            format!("{VOLANT} / engine"),
                            time / engine,
                            "x",
                            Some(Goal::AtLeast(1.0)),
                        );
                    }
                    Err(error) => eprintln!("not compared: Volant cannot run {name}: {error}"),
                }
            }
            rows.push(row);
        }
    }
    Ok(rows)
}

/// Times a command, which must succeed.
fn seconds(mut command: Command) -> Result<f64, Failure> {
    let start = Instant::now();
    let output = command.output()?;
    if !output.status.success() {
        let printed = String::from_utf8_lossy(&output.stdout).into_owned()
            + &String::from_utf8_lossy(&output.stderr);
        return Err(format!("{command:?} failed:\n{printed}").into());
    }
    Ok(start.elapsed().as_secs_f64())
}
