//! `engine drift`: where hosts are not as they were told to be.

use crate::apply::{UnknownDrift, UnknownDriftReason};
use crate::cli::exit::Done;
use crate::cli::plan::code;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions};
use crate::cli::setup::session::{Session, runtime};
use crate::error::{Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_PENDING};
use crate::event::Observers;
use crate::plan::{Plan, Recorder};
use crate::report::live::Live;
use crate::report::output::{print, print_json, tell};
use crate::report::paint::Paint;
use crate::report::plan::text;
use modules::change::Named;
use std::path::PathBuf;
use std::sync::Arc;

/// Detect changes made to hosts since the last apply.
///
/// No playbook is needed: each host keeps a record of the resources that `engine apply` declared on it. This command plans those
/// declarations again and shows each difference as the change that would correct it, from the current state to the declared state, along
/// with the run that last set the resource.
///
/// Arguments of tasks that contain secrets or large files are not recorded. To check those tasks, run `engine plan` with their playbook.
///
/// Exits with code 2 if any resource has drifted.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Drift {
    /// Host pattern, such as `web` or `web:&production`
    #[arg(value_name = "PATTERN", default_value = "all")]
    pattern: String,
    /// Check only resources declared by this project
    #[arg(long, value_name = "NAME")]
    project: Option<String>,
    /// Ignore resources by kind and name, such as `file /etc/motd`; `*` and `?` are wildcards (repeatable)
    #[arg(long, value_name = "KIND NAME")]
    ignore: Vec<Named>,
    /// Read `--ignore` rules from a file, one per line; lines starting with `#` are comments
    #[arg(long, value_name = "FILE")]
    ignore_file: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    /// Human-readable text
    Text,
    /// JSON listing tasks with their hosts and changes, as in a saved plan
    Json,
}

impl Drift {
    pub(in crate::cli) fn run(&self) -> Done {
        let ignored = self.ignored()?;
        let session = Session::without_playbook(&self.hosts, &self.connection)?;
        let hosts = session.some_selected(&self.pattern)?;
        let (recorder, live) = (Arc::new(Recorder::default()), Arc::new(Live::new(session.verbosity, true)));
        let run = session.run(false, Arc::new(Observers(vec![recorder.clone(), live.clone()])))?;
        let (unseen, unanswered) = runtime()?.block_on(async {
            let told = run.drift(&hosts, self.project.as_deref(), &ignored).await;
            run.remotes.close().await;
            told
        });
        let plan = recorder.plan();
        match self.format {
            Format::Text => {
                let found = without_unread(&plan, &unanswered);
                let (changes, bare) = (text::found(&found, Paint::stdout()), text::found(&found, Paint { colour: false }));
                let shows_lines = bare.lines().any(|line| line.trim_start().starts_with('-'));
                print(&format!("{changes}{}{}\n", told(&unanswered), summary(&plan, unseen, &unanswered, shows_lines)));
            }
            Format::Json => {
                print_json(&only_drift(&plan));
                tell(&told(&unanswered));
            }
        }
        tell(&live.failures());
        Ok(match code(&run) {
            EXIT_DONE if plan.totals().any() => EXIT_PENDING,
            EXIT_DONE if unanswered.iter().any(|one| one.why == UnknownDriftReason::Unread) => EXIT_FAILED,
            code => code,
        })
    }

    /// Returns the rules of `--ignore`, and those read from `--ignore-file`.
    fn ignored(&self) -> Result<Vec<Named>, Vec<Diagnostic>> {
        let mut rules = self.ignore.clone();
        let Some(file) = &self.ignore_file else { return Ok(rules) };
        let text = std::fs::read_to_string(file).map_err(|e| vec![*crate::source::unreadable(file, &e)])?;
        for (number, line) in text.lines().enumerate().filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#')) {
            let wrong = |why: String| vec![Diagnostic::input(why).note(format!("{}:{}", file.display(), number + 1))];
            rules.push(line.parse().map_err(wrong)?);
        }
        Ok(rules)
    }
}

/// The tasks of which something drifted.
fn only_drift(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    for play in &mut plan.plays {
        play.tasks.iter_mut().for_each(|task| task.hosts.retain(|_, row| !row.changes.is_empty() || row.failed));
        play.tasks.retain(|task| !task.hosts.is_empty());
    }
    plan
}

/// The plan without hosts of which a part was not read and the rest is as declared: "no changes" would say too much.
fn without_unread(plan: &Plan, unanswered: &[UnknownDrift]) -> Plan {
    let mut plan = plan.clone();
    let is_unread = |host: &str| unanswered.iter().any(|one| one.host == host && one.why == UnknownDriftReason::Unread);
    let silent: Vec<String> = plan
        .hosts()
        .into_iter()
        .filter(|host| is_unread(host) && plan.of_host(host).all(|(_, row)| !row.says_anything()))
        .map(str::to_owned)
        .collect();
    plan.plays.iter_mut().for_each(|play| play.hosts.retain(|host| !silent.contains(host)));
    plan
}

/// Returns a paragraph that names the hosts to which nothing was ever applied, or an empty text. Other reasons for unknown drift are
/// reported elsewhere.
fn told(unanswered: &[UnknownDrift]) -> String {
    let mut out = String::new();
    // What was applied as root and not read is told by a warning, with what helps.
    let untouched = unanswered.iter().filter(|one| one.why == UnknownDriftReason::NothingApplied);
    let hosts: Vec<&str> = untouched.map(|one| one.host.as_str()).collect();
    if !hosts.is_empty() {
        out += &format!("nothing is known of {}: nothing was applied there\n", text::names(&hosts));
    }
    if out.is_empty() { out } else { out + "\n" }
}

/// How much of what was compared drifted, of how many hosts that is not known, and how many tasks could not be compared.
fn summary(plan: &Plan, unseen: usize, unanswered: &[UnknownDrift], shows_lines: bool) -> String {
    let is_known =
        |host: &&str| plan.of_host(host).any(|(_, row)| !row.changes.is_empty()) || !unanswered.iter().any(|one| one.host == *host);
    let hosts: Vec<&str> = plan.hosts().into_iter().filter(is_known).collect();
    let drifted: Vec<usize> = hosts.iter().map(|host| plan.of_host(host).map(|(_, row)| row.changes.len()).sum()).collect();
    let (resources, count) = (drifted.iter().sum::<usize>(), drifted.iter().filter(|n| **n > 0).count());
    let totals = plan.totals();
    // Hosts whose ledger could not be read are counted as such.
    let unread = unanswered.iter().filter(|one| one.why == UnknownDriftReason::Failed).count();
    let failed = (totals.failed + totals.unreachable).saturating_sub(unread);
    let mut told = match (resources, failed) {
        (0, 0) if hosts.is_empty() && !unanswered.is_empty() => String::new(),
        (0, 0) => format!("Drift: none on {}.", counted(hosts.len(), "host")),
        // Nothing can be said of what was not seen.
        (0, _) => format!("Drift: not known, {} could not be looked at.", counted(failed, "task")),
        (n, _) => format!("Drift: {} on {count} of {}.", counted(n, "resource"), counted(hosts.len(), "host")),
    };
    if !unanswered.is_empty() {
        let start = if told.is_empty() { "Drift: not" } else { " Not" };
        told += &format!("{start} known of {}.", counted(unanswered.len(), "host"));
    }
    if resources > 0 && failed > 0 {
        told += &format!(" {} could not be looked at.", counted(failed, "task"));
    }
    if resources > 0 {
        let legend = if shows_lines { "`-` is how it is, `+` how it was declared. " } else { "" };
        told += &format!("\n{legend}A plan of the playbook shows more, an apply puts it back.");
    }
    if unseen > 0 {
        told += &format!(
            "\nNot looked at: {}, of which secrets or large files are not written down. A plan of the playbook tells.",
            counted(unseen, "task")
        );
    }
    told
}

/// Formats a count with its noun, in the plural unless it is 1.
fn counted(count: usize, what: &str) -> String {
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}
