//! `engine ci`: the work of the GitHub action and the GitLab template. It writes the whole text of a
//! comment, so that their scripts only start it and post that text.

mod apply;
mod deployment;
mod requirements;
mod review;
mod undeployed;

use super::exit::CommandResult;
use deployment::{Deployment, DeploymentOptions};
use language::diagnostic::{Diagnostic, EXIT_INTERRUPTED, Kind};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

type Result<T> = std::result::Result<T, Vec<Diagnostic>>;

/// Run one job of the GitHub action or the GitLab template.
#[derive(Debug, clap::Args)]
pub(super) struct Ci {
    #[command(subcommand)]
    job: Job,
}

#[derive(Debug, clap::Subcommand)]
enum Job {
    /// Install the project's roles and collections
    Install(requirements::Install),
    /// Report what a pull request changes
    Diff(JobOptions),
    /// Save a plan, and report it
    Plan(JobOptions),
    /// Apply a saved plan, and report the result
    Apply(JobOptions),
}

#[derive(Debug, clap::Args)]
struct JobOptions {
    #[command(flatten)]
    deployment: DeploymentOptions,
    /// Directory for `plan.md`, `plan.html`, and `unrelated` if no Ansible content has changed
    #[arg(long, value_name = "DIR")]
    report: PathBuf,
    /// The saved plan
    #[arg(long, value_name = "FILE", default_value = "plan.json")]
    plan: PathBuf,
    /// Append the job's results to this file, as lines of NAME=VALUE
    #[arg(long, value_name = "FILE")]
    outputs: Option<PathBuf>,
    /// Also append the report to this file
    #[arg(long, value_name = "FILE")]
    summary: Option<PathBuf>,
    /// Git revision to compare with
    #[arg(long, value_name = "REVISION")]
    base: Option<String>,
    /// Plan a pull request before its merge
    #[arg(long, requires = "base")]
    live: bool,
    /// Succeed if only some hosts are unreachable
    #[arg(long)]
    allow_unreachable: bool,
    /// Maximum size of the report
    #[arg(long, value_name = "BYTES", default_value_t = 60_000)]
    max_bytes: usize,
    /// More arguments for the command
    #[arg(last = true)]
    arguments: Vec<String>,
}

impl Ci {
    pub(super) fn run(&self) -> CommandResult {
        match &self.job {
            Job::Install(install) => install.run(),
            Job::Diff(job) => review::diff(job, &Deployment::read_for_diff(&job.deployment)?),
            Job::Plan(job) => review::plan(job, &Deployment::read(&job.deployment)?),
            Job::Apply(job) => apply::run(job, &Deployment::read(&job.deployment)?),
        }
    }
}

impl JobOptions {
    fn output(&self, name: &str, value: impl std::fmt::Display) -> Result<()> {
        self.outputs.iter().try_for_each(|path| append(path, &format!("{name}={value}\n")))
    }

    fn write_file(&self, name: &str, text: &str) -> Result<()> {
        let path = self.report.join(name);
        std::fs::write(&path, text).map_err(|error| write_error(&path, &error))
    }

    fn write_comment(&self, markdown: &str) -> Result<()> {
        self.write_file("plan.md", markdown)?;
        self.summary.iter().try_for_each(|path| append(path, markdown))
    }
}

fn append(path: &Path, text: &str) -> Result<()> {
    let file = std::fs::File::options().create(true).append(true).open(path);
    file.and_then(|mut file| file.write_all(text.as_bytes())).map_err(|e| write_error(path, &e))
}

fn write_error(path: &Path, error: &std::io::Error) -> Vec<Diagnostic> {
    system_error(&format!("cannot write `{}`", path.display()), error)
}

fn system_error(summary: &str, error: &std::io::Error) -> Vec<Diagnostic> {
    vec![Diagnostic::new(Kind::System, summary).note(error.to_string())]
}

/// Runs this program with the arguments that `configure` adds, and returns its exit code.
fn run_engine(configure: impl FnOnce(&mut Command) -> &mut Command) -> CommandResult {
    let status =
        std::env::current_exe().and_then(|path| configure(&mut Command::new(path)).status());
    let status = status.map_err(|error| system_error("cannot start `engine`", &error))?;
    Ok(status.code().and_then(|code| code.try_into().ok()).unwrap_or(EXIT_INTERRUPTED))
}

/// Returns the output of a git command, or nothing if it fails.
fn git(arguments: &[&str]) -> String {
    let output = Command::new("git").args(arguments).output().map(|output| output.stdout);
    String::from_utf8_lossy_owned(output.unwrap_or_default())
}
