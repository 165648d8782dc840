//! Finds the commands and modules that are least far ahead of Ansible, or grow faster than their work.

mod projects;
mod table;

use crate::Failure;
use crate::report::{Goal, Row, log_duration};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use table::{Playbook, Table, Workload};
use tests::Hosts;
use tests::program::binary_path;

const LARGE_FACTOR: usize = 10;
/// Linear growth, with a margin for noise.
const MAX_GROWTH: f64 = 14.0;
const MIN_SPEEDUP: f64 = 5.0;
const HOST_PACKAGES: [&str; 4] = ["git", "iptables", "python3", "python3-apt"];
const WEB_SERVER: &str = "systemd-run -q python3 -m http.server -b 127.0.0.1 -d /etc 8000";

#[derive(clap::Args)]
pub(super) struct Options {
    /// Measure only the workloads whose names contain one of these strings
    names: Vec<String>,
    /// Measure another build of engine
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Do not run Ansible, which takes most of the time
    #[arg(long)]
    alone: bool,
}

/// Returns the rows with the worst gap first. Each figure is the CPU time of one run, on the
/// controller and the host.
pub(super) fn measure(options: &Options, ansible_dir: &Path) -> Result<Vec<Row>, Failure> {
    let table = Table::read()?;
    let help = Command::new(binary_path("engine")).arg("--help").output()?;
    table.require_commands(&String::from_utf8(help.stdout)?)?;
    let program =
        options.program.clone().unwrap_or_else(|| binary_path("engine")).canonicalize()?;
    let mut path = vec![program.parent().ok_or("the program has no directory")?.to_owned()];
    path.push(ansible_dir.to_owned());
    path.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    let bench = Bench { hosts: Hosts::start_with(1, &HOST_PACKAGES)?, path };
    bench.hosts.sh(0, WEB_SERVER);
    // This uploads both agents, and opens both tools' connections.
    let connect =
        "engine run all -m ping && engine run all -m find -a paths=/srv && ansible all -m ping";
    bench.time(&Playbook::default(), 0, "", connect)?;

    let is_selected = |workload: &Workload| {
        options.names.is_empty() || options.names.iter().any(|name| workload.name.contains(name))
    };
    let mut rows = Vec::new();
    for workload in table.into_workloads().into_iter().filter(is_selected) {
        rows.extend(bench.measure(&workload, options.alone)?);
    }
    rows.sort_by(|(a, _), (b, _)| b.total_cmp(a));
    Ok(rows.into_iter().map(|(_, row)| row).collect())
}

struct Bench {
    hosts: Hosts,
    path: Vec<PathBuf>,
}

impl Bench {
    /// Returns a workload's rows, each with its gap: the factor by which it misses a goal.
    fn measure(&self, workload: &Workload, is_alone: bool) -> Result<Vec<(f64, Row)>, Failure> {
        let Workload { name, playbook, .. } = workload;
        let ansible = workload.ansible.as_ref().filter(|_| !is_alone);
        let ansible =
            ansible.map(|line| self.time(playbook, playbook.size, "", line)).transpose()?;
        let mut variants = vec![(name.clone(), "", workload.engine.as_str())];
        if workload.has_saved_plan {
            let name = format!("{name}, saved plan");
            variants.push((name, "engine plan --out plan.json", "engine apply plan.json"));
        }
        let mut rows = Vec::new();
        for (name, before, line) in variants {
            let usual = self.time(playbook, playbook.size, before, line)?;
            let large = self.time(playbook, playbook.size * LARGE_FACTOR, before, line)?;
            log_duration(&name, "engine", large);
            let mut gap = large / usual / MAX_GROWTH;
            let mut row = Row::new(name)
                .metric("size", playbook.size as f64, "", None)
                .metric("usual", usual, "s", None)
                .metric("ten times", large, "s", None)
                .metric("growth", large / usual, "x", Some(Goal::AtMost(MAX_GROWTH)));
            if let Some(ansible) = ansible {
                gap = gap.max(MIN_SPEEDUP * usual / ansible);
                let goal = Some(Goal::AtLeast(MIN_SPEEDUP));
                row = row.metric("ansible", ansible, "s", None).metric(
                    "speedup",
                    ansible / usual,
                    "x",
                    goal,
                );
            }
            rows.push((gap, row));
        }
        Ok(rows)
    }

    /// Prepares a new project and the host, runs `before`, and returns the CPU seconds of `line`.
    fn time(
        &self,
        playbook: &Playbook,
        size: usize,
        before: &str,
        line: &str,
    ) -> Result<f64, Failure> {
        let (project, state) = (tempfile::tempdir()?, tempfile::tempdir()?);
        playbook.write(project.path(), size, &self.hosts.inventory("root"))?;
        let reset = "rm -rf /srv/w /var/lib/engine; mkdir /srv/w";
        self.hosts.sh(0, &format!("{reset}; SIZE={size}\n{}", playbook.host));
        let run = |line: &str| -> Result<(), Failure> {
            let mut command = self.hosts.metered_command("bash");
            command.args(["-ec", line]).current_dir(project.path()).stdin(Stdio::null());
            command.env("PATH", std::env::join_paths(&self.path)?).env("SIZE", size.to_string());
            command
                .env("HOME", self.hosts.directory().join("home"))
                .env("XDG_STATE_HOME", state.path());
            command
                .env("ANSIBLE_PIPELINING", "True")
                .env("ANSIBLE_PYTHON_INTERPRETER", "/usr/bin/python3");
            let output = command.output()?;
            if !output.status.success() {
                let printed = [output.stdout, output.stderr].concat();
                return Err(
                    format!("`{line}` failed:\n{}", String::from_utf8_lossy(&printed)).into()
                );
            }
            Ok(())
        };
        run(&format!("{}\n{before}", playbook.controller))?;
        let start = self.hosts.cpu_time();
        run(line)?;
        Ok((self.hosts.cpu_time() - start).as_secs_f64())
    }
}
