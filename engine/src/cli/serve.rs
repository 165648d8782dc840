//! `engine serve`: runs `engine` commands on a schedule.

mod jobs;
mod metrics;
mod plans;
mod takeover;

use super::exit::CommandResult;
use super::setup::runtime::runtime;
use jobs::{Job, JobKind};
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind};
use metrics::Metrics;
use serde_json::Value as Json;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;
use terminal::output::eprint;
use terminal::plural::pluralize;
use tokio::io::{AsyncBufReadExt, AsyncRead, BufReader};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use transport::bus::{BusAddress, BusDirectory};

/// Run jobs on a schedule and export Prometheus metrics.
///
/// Jobs are defined in a YAML file. A job runs a command such as `drift` or `ansible-pull`, applies
/// approved plans from a directory, or takes over runs whose controller has died. Each line of
/// output is prefixed with the job's name.
///
/// A scheduled run is skipped if the job's previous run is still in progress. On SIGTERM or Ctrl-C,
/// running jobs finish before the server exits.
#[derive(Debug, clap::Args)]
pub(super) struct Serve {
    /// File that defines the jobs; commands run in the file's directory
    #[arg(value_name = "FILE", default_value = "serve.yaml")]
    file: PathBuf,
    /// Address to serve Prometheus metrics on, at `/metrics`; `off` disables them
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:9469")]
    listen: String,
    /// Run each job once, in order, and exit with the highest exit code
    #[arg(long)]
    once: bool,
    /// NATS server through which all jobs reach hosts, such as `nats://bus.example.org:4222`
    #[arg(long, value_name = "URL", env = "ENGINE_BUS", hide_env_values = true)]
    bus: Option<String>,
    /// Directory containing this machine's bus key and its trust lists [default:
    /// ~/.config/engine/bus]
    #[arg(long, value_name = "DIR", env = "ENGINE_BUS_FOLDER")]
    bus_folder: Option<PathBuf>,
}

/// State shared by all jobs.
struct Server {
    directory: PathBuf,
    program: PathBuf,
    bus: Option<BusAddress>,
    metrics: Mutex<Metrics>,
    /// True once shutdown has been requested.
    shutdown_requested: watch::Receiver<bool>,
}

impl Serve {
    pub(super) fn run(&self) -> CommandResult {
        let jobs = jobs::read(&self.file).map_err(|error| vec![*error])?;
        let directory = self
            .file
            .parent()
            .filter(|directory| !directory.as_os_str().is_empty())
            .unwrap_or(Path::new("."))
            .to_owned();
        let program = std::env::current_exe()
            .map_err(|e| system_error("cannot find the path of this executable", &e))?;
        // Make the path absolute, because jobs run in a different directory.
        let bus_directory = self
            .bus_folder
            .as_ref()
            .map(|directory| std::path::absolute(directory).unwrap_or_else(|_| directory.clone()));
        let bus = self
            .bus
            .clone()
            .map(|servers| BusAddress { servers, folder: BusDirectory::new(bus_directory) });
        if let Some(job) = jobs.iter().find(|job| job.kind == JobKind::TakeOver && bus.is_none()) {
            let error = Diagnostic::input(format!(
                "the job `{}` needs a message bus to find the runs of other controllers",
                job.name
            ));
            return Err(vec![
                error.hint("pass the bus URL: `engine serve --bus nats://bus.example.org:4222`"),
            ]);
        }
        runtime()?.block_on(async {
            let (shutdown_sender, shutdown_requested) = watch::channel(false);
            let server = Arc::new(Server {
                directory,
                program,
                bus,
                metrics: Mutex::default(),
                shutdown_requested,
            });
            if self.once {
                let mut highest_exit_code = EXIT_DONE;
                for job in &jobs {
                    highest_exit_code = highest_exit_code.max(server.run_job_once(job).await);
                }
                return Ok(highest_exit_code);
            }
            if self.listen != "off" {
                let listener = TcpListener::bind(&self.listen)
                    .await
                    .map_err(|e| system_error(&format!("cannot listen on {}", self.listen), &e))?;
                let address =
                    listener.local_addr().map_err(|e| system_error("cannot listen", &e))?;
                eprint(&format!("metrics are at http://{address}/metrics\n"));
                tokio::spawn(serve_metrics(listener, server.clone()));
            }
            let mut signals = [SignalKind::terminate(), SignalKind::interrupt()].map(signal);
            let running: Vec<_> = jobs
                .into_iter()
                .map(|job| tokio::spawn(run_on_schedule(server.clone(), job)))
                .collect();
            if let [Ok(terminate), Ok(interrupt)] = &mut signals {
                tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} }
            }
            let _ = shutdown_sender.send(true);
            for job in running {
                let _ = job.await;
            }
            Ok(EXIT_DONE)
        })
    }
}

fn system_error(summary: &str, error: &std::io::Error) -> Vec<Diagnostic> {
    vec![Diagnostic::new(Kind::System, summary).note(error.to_string())]
}

/// Accepts HTTP connections forever, and answers each with the Prometheus metrics or the health
/// check.
async fn serve_metrics(listener: TcpListener, server: Arc<Server>) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => drop(tokio::spawn(metrics::handle_request(stream, {
                let server = server.clone();
                move || server.metrics().render()
            }))),
            // Errors such as too many open files are transient, so retry after a pause.
            Err(_) => tokio::time::sleep(std::time::Duration::from_secs(1)).await,
        }
    }
}

/// Runs a job immediately and then at its interval, until shutdown. Ticks missed while the job is
/// running are skipped.
async fn run_on_schedule(server: Arc<Server>, job: Job) {
    let mut ticker = tokio::time::interval(job.interval);
    ticker.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    let mut shutdown_requested = server.shutdown_requested.clone();
    loop {
        tokio::select! {
            _ = shutdown_requested.wait_for(|is_requested| *is_requested) => return,
            _ = ticker.tick() => {}
        }
        server.run_job_once(&job).await;
    }
}

impl Server {
    fn metrics(&self) -> MutexGuard<'_, Metrics> {
        self.metrics.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a job once and records its metrics. Returns the highest exit code of its commands.
    async fn run_job_once(&self, job: &Job) -> u8 {
        self.metrics().record_start(&job.name);
        let started_at = Instant::now();
        let (exit_code, drifted) = match &job.kind {
            JobKind::Command(arguments) => {
                let (code, drifted) = self.run_command(&job.name, arguments).await;
                (Some(code), drifted)
            }
            JobKind::Plans(directory) => {
                (Some(self.apply_saved_plans(&job.name, directory).await), None)
            }
            JobKind::TakeOver => (self.take_over(&job.name).await, None),
        };
        let code = exit_code.unwrap_or(EXIT_DONE);
        self.metrics().record_finish(&job.name, code, started_at.elapsed(), drifted);
        if exit_code.is_some() {
            eprint(&format!(
                "{}: exited with code {code} after {:.1}s\n",
                job.name,
                started_at.elapsed().as_secs_f64()
            ));
        }
        code
    }

    /// Runs an `engine` command in the jobs' directory. Returns its exit code and, for `drift`
    /// without `--format`, the number of drifted resources by host.
    async fn run_command(
        &self,
        job: &str,
        arguments: &[String],
    ) -> (u8, Option<BTreeMap<String, usize>>) {
        self.run_command_in(&self.directory, job, arguments).await
    }

    /// Runs an `engine` command as a child process in `folder`, and prints its output prefixed with
    /// the job's name. Returns its exit code and, for `drift` without `--format`, the number of
    /// drifted resources by host.
    async fn run_command_in(
        &self,
        directory: &Path,
        job: &str,
        arguments: &[String],
    ) -> (u8, Option<BTreeMap<String, usize>>) {
        let is_drift = arguments[0] == "drift";
        let counts_drift = is_drift && !arguments.iter().any(|word| word.starts_with("--format"));
        let mut command = tokio::process::Command::new(&self.program);
        // Setting `argv[0]` makes the executable behave as that Ansible program.
        let arguments = match arguments.split_first() {
            Some((name, rest)) if name.starts_with("ansible") => {
                command.arg0(name);
                rest
            }
            _ => arguments,
        };
        command
            .args(arguments)
            .args(if counts_drift { &["--format", "json"][..] } else { &[] })
            .current_dir(directory);
        if is_drift {
            let directory = std::path::absolute(directory).unwrap_or_else(|_| directory.to_owned());
            command.arg(format!("--alert-name={job} in {}", directory.display()));
        }
        if let Some(BusAddress { servers, folder: directory }) = &self.bus {
            command.env("ENGINE_BUS", servers).env("ENGINE_BUS_FOLDER", directory.path());
        }
        let mut child = match command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
        {
            Ok(child) => child,
            Err(error) => {
                eprint(&format!("{job}: cannot start: {error}\n"));
                return (language::diagnostic::EXIT_FAILED, None);
            }
        };
        let (out, err) = (child.stdout.take(), child.stderr.take());
        let (stdout_text, _, status) = tokio::join!(
            read_lines(out, |line| print_job_line(job, line, !counts_drift)),
            read_lines(err, |line| print_job_line(job, line, true)),
            child.wait()
        );
        let code = status
            .ok()
            .and_then(|status| status.code())
            .and_then(|code| u8::try_from(code).ok())
            .unwrap_or(language::diagnostic::EXIT_FAILED);
        let drifted = counts_drift.then(|| count_drifted_resources(&stdout_text));
        for (host, count) in drifted.iter().flatten() {
            eprint(&format!("{job}: {} of {host} drifted\n", pluralize(*count, "resource")));
        }
        (code, drifted)
    }
}

/// Prints a line of a job's output to stderr, prefixed with the job's name, if `is_enabled` is
/// true.
fn print_job_line(job: &str, line: &str, is_enabled: bool) {
    if is_enabled {
        eprint(&format!("{job}: {line}\n"));
    }
}

/// Calls `on_line` for every line of a child's output as it arrives, and returns the whole text.
async fn read_lines(stream: Option<impl AsyncRead + Unpin>, on_line: impl Fn(&str)) -> String {
    let Some(stream) = stream else { return String::new() };
    let (mut reader, mut all, mut line) = (BufReader::new(stream), String::new(), Vec::new());
    while reader.read_until(b'\n', &mut line).await.is_ok_and(|count| count > 0) {
        let text = String::from_utf8_lossy(&line);
        on_line(text.trim_end_matches(['\n', '\r']));
        all.push_str(&text);
        line.clear();
    }
    all
}

/// Counts the drifted resources per host in the output of `drift --format json`. Omits a host
/// on which none were found because it could not be inspected.
fn count_drifted_resources(output: &str) -> BTreeMap<String, usize> {
    let plan: Json = serde_json::from_str(output).unwrap_or_default();
    let array_field = |object: &Json, name: &str| {
        object.get(name).and_then(Json::as_array).cloned().unwrap_or_default()
    };
    let (mut counts, mut uninspected) = (BTreeMap::<String, usize>::new(), BTreeSet::new());
    for play in array_field(&plan, "plays") {
        for host in array_field(&play, "hosts").iter().filter_map(Json::as_str) {
            counts.entry(host.to_owned()).or_default();
        }
        for task in array_field(&play, "tasks") {
            for (host, row) in task.get("hosts").and_then(Json::as_object).into_iter().flatten() {
                *counts.entry(host.clone()).or_default() += array_field(row, "changes").len();
                if row["failed"] == true {
                    uninspected.insert(host.clone());
                }
            }
        }
    }
    counts.retain(|host, count| *count > 0 || !uninspected.contains(host));
    counts
}
