//! Parses the job file of `engine serve`.

use language::diagnostic::{Diagnostic, Result};
use language::files::file_read_error;
use language::source::Source;
use language::yaml::{self, Node};
use protocol::arguments::FromValue;
use std::path::{Path, PathBuf};
use std::time::Duration;
use transport::split_args;

/// A recurring job.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Job {
    pub(super) name: String,
    /// The interval between starts.
    pub(super) interval: Duration,
    pub(super) kind: JobKind,
}

/// What a job does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum JobKind {
    /// Runs an `engine` command, or an Ansible command such as `ansible-pull`.
    Command(Vec<String>),
    /// Applies the saved plans in a directory.
    Plans(PathBuf),
    /// Resumes the runs of controllers that have died.
    TakeOver,
}

const JOB_KEYS: [&str; 5] = ["name", "every", "run", "plans", "take_over"];

/// Reads and validates the YAML file that lists the jobs.
///
/// # Errors
/// Fails if the file cannot be read or contains an invalid job.
pub(super) fn read(path: &Path) -> Result<Vec<Job>> {
    let bytes = std::fs::read(path).map_err(|error| file_read_error(path, &error))?;
    let documents = yaml::parse(&Source::decode(path, bytes)?)?;
    let Some(node) = documents.nodes.into_iter().next().filter(|node| !node.is_null()) else {
        return Err(Box::new(
            Diagnostic::input(format!("`{}` lists no jobs", path.display()))
                .hint("list them under the `jobs` key"),
        ));
    };
    let error_at = |node: &Node, why: &str| Box::new(Diagnostic::input(why).at(node.place()));
    for (key, _) in node
        .as_map()
        .ok_or_else(|| error_at(&node, "the file must be a dictionary with a `jobs` key"))?
    {
        if key.as_str() != Some("jobs") {
            let name = key.raw_value().to_string();
            return Err(Box::new(
                Diagnostic::input(format!("unknown top-level key `{name}`"))
                    .at(key.place())
                    .suggest_similar(&name, ["jobs"]),
            ));
        }
    }
    let list = node
        .get("jobs")
        .and_then(Node::as_list)
        .ok_or_else(|| error_at(&node, "`jobs` must be a list"))?;
    let mut jobs: Vec<Job> = Vec::new();
    for entry in list {
        let job = parse_job(entry)?;
        if jobs.iter().any(|other| other.name == job.name) {
            return Err(error_at(entry, &format!("two jobs are called `{}`", job.name)));
        }
        jobs.push(job);
    }
    if jobs.is_empty() { Err(error_at(&node, "`jobs` is empty")) } else { Ok(jobs) }
}

/// Parses and validates one entry of `jobs`.
fn parse_job(entry: &Node) -> Result<Job> {
    let error_at = |node: &Node, why: String| Box::new(Diagnostic::input(why).at(node.place()));
    for (key, _) in
        entry.as_map().ok_or_else(|| error_at(entry, "a job must be a dictionary".into()))?
    {
        let name = key.raw_value().to_string();
        if !JOB_KEYS.contains(&name.as_str()) {
            return Err(Box::new(
                Diagnostic::input(format!("unknown job key `{name}`"))
                    .at(key.place())
                    .suggest_similar(&name, JOB_KEYS),
            ));
        }
    }
    let text = |key: &str| {
        entry.get(key).filter(|node| !node.is_null()).map(|node| node.raw_value().to_string())
    };
    let every = entry
        .get("every")
        .ok_or_else(|| error_at(entry, "a job needs `every`, such as `30m`".into()))?;
    let takes_over = match entry.get("take_over") {
        None => false,
        Some(node) => bool::from_value(&node.raw_value())
            .map_err(|_| error_at(node, "`take_over` must be `true` or `false`".into()))?,
    };
    let kind = match (text("run"), text("plans"), takes_over) {
        (Some(line), None, false) => {
            let arguments = split_args(&line)?;
            let arguments: Vec<String> = arguments
                .into_iter()
                .enumerate()
                .filter(|(at, word)| *at > 0 || word != "engine")
                .map(|(_, word)| word)
                .collect();
            if arguments.is_empty() {
                return Err(error_at(
                    entry,
                    "`run` must be a command, such as `drift -i hosts.yaml`".into(),
                ));
            }
            JobKind::Command(arguments)
        }
        (None, Some(directory), false) => JobKind::Plans(directory.into()),
        (None, None, true) => JobKind::TakeOver,
        _ => {
            return Err(error_at(
                entry,
                "a job needs exactly one of `run` (a command), `plans` (a directory) or `take_over: true`"
                    .into(),
            ));
        }
    };
    let name = text("name").unwrap_or_else(|| match &kind {
        JobKind::Command(arguments) => arguments.join(" "),
        JobKind::Plans(directory) => format!("plans in {}", directory.display()),
        JobKind::TakeOver => "runs of others".to_owned(),
    });
    let interval = parse_duration(&every.raw_value().to_string()).ok_or_else(|| {
        error_at(every, "`every` must be a duration such as `90s`, `30m`, `12h` or `1d`".into())
    })?;
    Ok(Job { name, interval, kind })
}

/// Parses `90s`, `30m`, `12h`, `1d` or a bare number of seconds. Returns `None` for anything else,
/// for zero, and for more than 366 days.
fn parse_duration(text: &str) -> Option<Duration> {
    let text = text.trim();
    let digits = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    let seconds = match unit.trim() {
        "" | "s" => 1,
        "m" => 60,
        "h" => 3600,
        "d" => 86400,
        _ => return None,
    };
    let seconds = number.parse::<u64>().ok()?.checked_mul(seconds)?;
    (seconds > 0 && seconds <= 366 * 86400).then(|| Duration::from_secs(seconds))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> std::result::Result<Vec<Job>, String> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("serve.yaml");
        std::fs::write(&path, text).unwrap();
        read(&path).map_err(|error| error.summary)
    }

    #[test]
    fn jobs_are_read() {
        let text = "\u{feff}jobs:\r\n  - every: 30m\r\n    run: engine drift -i 'my hosts'\r\n  - {name: approved, every: 90, plans: approved}\r\n  - {every: 30s, take_over: yes}\r\n";
        let jobs = parsed(text).unwrap();
        let words = ["drift", "-i", "my hosts"].map(str::to_owned).to_vec();
        assert_eq!(
            jobs[0],
            Job {
                name: "drift -i my hosts".into(),
                interval: Duration::from_secs(1800),
                kind: JobKind::Command(words)
            }
        );
        assert_eq!(
            jobs[1],
            Job {
                name: "approved".into(),
                interval: Duration::from_secs(90),
                kind: JobKind::Plans("approved".into())
            }
        );
        assert_eq!(
            jobs[2],
            Job {
                name: "runs of others".into(),
                interval: Duration::from_secs(30),
                kind: JobKind::TakeOver
            }
        );
    }

    #[test]
    fn invalid_jobs_are_refused() {
        for (text, why) in [
            ("", "lists no jobs"),
            ("job: []", "unknown top-level key `job`"),
            ("jobs: []", "`jobs` is empty"),
            ("jobs: [{every: 1h}]", "exactly one of `run` (a command), `plans`"),
            (
                "jobs: [{every: 1h, run: drift, plans: x}]",
                "exactly one of `run` (a command), `plans`",
            ),
            (
                "jobs: [{every: 1h, run: drift, take_over: true}]",
                "exactly one of `run` (a command), `plans`",
            ),
            ("jobs: [{every: 1h, take_over: site.yaml}]", "`take_over` must be `true` or `false`"),
            ("jobs: [{every: 1h, take_over: no}]", "exactly one of `run` (a command), `plans`"),
            ("jobs: [{run: drift}]", "a job needs `every`"),
            ("jobs: [{every: soon, run: drift}]", "`every` must be a duration"),
            ("jobs: [{every: 0s, run: drift}]", "`every` must be a duration"),
            ("jobs: [{every: 1h, run: drift, evry: 2}]", "unknown job key `evry`"),
            (
                "jobs: [{every: 1h, run: drift}, {every: 2h, run: drift}]",
                "two jobs are called `drift`",
            ),
        ] {
            let message = parsed(text).unwrap_err();
            assert!(message.contains(why), "{text}: {message}");
        }
    }
}
