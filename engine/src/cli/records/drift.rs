//! `engine drift`: reports where hosts differ from their last applied state.

use super::drift_alert;
use super::options::{RecordOptions, new_reading_run};
use crate::cli::exit::CommandResult;
use crate::cli::plan::{run_exit_code, without_repeated_failures};
use crate::cli::setup::runtime::runtime;
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_PENDING};
use plan::event::Observers;
use plan::hidden_values::HiddenValues;
use plan::{Plan, Recorder};
use protocol::change::ResourcePattern;
use protocol::kind::Kind;
use report::live::ProgressDisplay;
use report::plan::text;
use run::apply::{
    DriftCoverageGaps, UncheckedTask, UnknownDrift, UnknownDriftReason, WorkKind, WorkLeft,
};
use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;
use terminal::escape::escape_single_line;
use terminal::output::{eprint, print, print_json};
use terminal::paint::Paint;
use terminal::plural::pluralize;
use terminal::wrap;

/// The maximum number of unchecked tasks listed per reason, unless `-v` is given.
const MAX_NAMED_TASKS: usize = 5;

/// Detect changes made to hosts since the last apply.
///
/// No playbook is needed: each host records the state in which `engine apply` left its resources.
/// This command shows each difference as the change that would correct it, along with the run that
/// last set the resource. It also lists handlers that were notified and have not run.
///
/// Tasks that cannot be checked without their playbook are listed. To check them, run
/// `engine plan`.
///
/// Exits with code 2 if any resource has drifted, a handler is pending, a run has left work, or a
/// host other than the controller has no record. The `[notify]` settings apply.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Drift {
    /// Host pattern, such as `web` or `web:&production`
    #[arg(value_name = "PATTERN", default_value = "all")]
    pattern: String,
    /// Check only resources declared by this project
    #[arg(long, value_name = "NAME")]
    project: Option<String>,
    /// Ignore resources by kind and name, such as `file /etc/motd`, or `host NAME` for a host without
    /// a record; `*` and `?` are wildcards (repeatable)
    #[arg(long, value_name = "KIND NAME")]
    ignore: Vec<ResourcePattern>,
    /// Read `--ignore` rules from a file, one per line; lines starting with `#` are comments
    #[arg(long, value_name = "FILE")]
    ignore_file: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Notify only if the findings differ from those last sent under this name (used by `engine serve`)
    #[arg(long, value_name = "NAME", hide = true)]
    alert_name: Option<String>,
    #[command(flatten)]
    records: RecordOptions,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Format {
    /// Human-readable text
    Text,
    /// JSON listing tasks with their hosts and changes, as in a saved plan
    Json,
}

#[derive(serde::Serialize)]
struct JsonOutput<'a> {
    #[serde(flatten)]
    plan: Plan,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    unchecked: &'a [UncheckedTask],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    work_left: &'a [WorkLeft],
}

impl Drift {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        let ignored = self.ignore_rules()?;
        let session = self.records.open_session()?;
        let hosts = session.require_selected_hosts(&self.pattern)?;
        let (recorder, progress) = (
            Arc::new(Recorder::default()),
            Arc::new(ProgressDisplay::new(session.verbosity, true)),
        );
        let run = new_reading_run(
            &session,
            Arc::new(Observers(vec![recorder.clone(), progress.clone()])),
        )?;
        let (unverified, work_left) = runtime()?.block_on(async {
            let unverified =
                run.check_drift_and_work(&hosts, self.project.as_deref(), &ignored).await;
            run.remotes.close().await;
            unverified
        });
        let (mut plan, unknown_hosts) = (recorder.plan(), &unverified.unknown_hosts);
        HiddenValues::collect(&mut plan).hide_in_plan(&mut plan);
        match self.format {
            Format::Text => {
                let drift_plan = without_partly_checked(&plan, &unverified, &work_left);
                let drift_plan = without_repeated_failures(&drift_plan).unwrap_or(drift_plan);
                let (changes, uncoloured) = (
                    text::render_reported_changes(&drift_plan, Paint::stdout()),
                    text::render_reported_changes(&drift_plan, Paint { colour: false }),
                );
                let has_diff_lines =
                    uncoloured.lines().any(|line| line.trim_start().starts_with('-'));
                let unchecked =
                    format_unchecked_tasks(&unverified.unchecked, session.verbosity > 0);
                print(&changes);
                print(&wrap::for_stdout(&format!(
                    "{}{}\n",
                    self.format_unknown_hosts(unknown_hosts, &work_left),
                    format_summary(&plan, &unverified, &work_left, has_diff_lines),
                )));
                print(&format_work_left(&work_left, session.verbosity > 0));
                print(&wrap::for_stdout(&unchecked));
            }
            Format::Json => {
                print_json(&JsonOutput {
                    plan: only_drift(&plan),
                    unchecked: &unverified.unchecked,
                    work_left: &work_left,
                });
                eprint(&self.format_unknown_hosts(unknown_hosts, &work_left));
            }
        }
        eprint(&progress.failure_report());
        let code = match run_exit_code(&run) {
            EXIT_DONE if plan.totals().has_work() => EXIT_PENDING,
            EXIT_DONE
                if unknown_hosts
                    .iter()
                    .any(|unknown_host| unknown_host.why == UnknownDriftReason::Unread) =>
            {
                EXIT_FAILED
            }
            EXIT_DONE if work_left.iter().any(|work| work.kind.is_pending()) => EXIT_PENDING,
            code => code,
        };
        drift_alert::send(&plan, &work_left, code, self.alert_name.as_deref());
        Ok(code)
    }

    /// Returns a paragraph that names the hosts to which nothing was applied, or an empty string.
    /// Warnings and the work left report the others.
    fn format_unknown_hosts(&self, unknown: &[UnknownDrift], work_left: &[WorkLeft]) -> String {
        let is_work = |host: &str| work_left.iter().any(|work| work.host == host);
        let hosts = unknown.iter().filter(|unknown_host| {
            unknown_host.why == UnknownDriftReason::NothingApplied && !is_work(&unknown_host.host)
        });
        let hosts: Vec<&str> = hosts.map(|unknown_host| unknown_host.host.as_str()).collect();
        let reason = self.project.as_ref().map_or("nothing was applied there".into(), |name| {
            format!("the project {name} was never applied there")
        });
        if hosts.is_empty() {
            String::new()
        } else {
            format!(
                "no recorded state for {}: {}\n\n",
                text::format_hosts(&hosts),
                escape_single_line(&reason)
            )
        }
    }

    /// Returns the rules of `--ignore`, and those read from `--ignore-file`.
    fn ignore_rules(&self) -> Result<Vec<ResourcePattern>, Vec<Diagnostic>> {
        let mut rules = self.ignore.clone();
        let Some(file) = &self.ignore_file else { return Ok(rules) };
        let text = formats::text::read(file)
            .map_err(|e| vec![*language::files::file_read_error(file, &e)])?;
        for (number, line) in text
            .lines()
            .enumerate()
            .filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#'))
        {
            let invalid_rule = |why: String| {
                vec![Diagnostic::input(why).note(format!("{}:{}", file.display(), number + 1))]
            };
            rules.push(line.parse().map_err(invalid_rule)?);
        }
        Ok(rules)
    }
}

/// Returns the plan with only the tasks that drifted or failed.
fn only_drift(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    for play in &mut plan.plays {
        play.tasks
            .iter_mut()
            .for_each(|task| task.hosts.retain(|_, row| !row.changes.is_empty() || row.failed));
        play.tasks.retain(|task| !task.hosts.is_empty());
    }
    plan
}

/// Removes the hosts that show no drift but were only partly checked, because "no changes" would be
/// misleading for them.
fn without_partly_checked(
    plan: &Plan,
    unverified: &DriftCoverageGaps,
    work_left: &[WorkLeft],
) -> Plan {
    let mut plan = plan.clone();
    let unreadable_hosts = unverified
        .unknown_hosts
        .iter()
        .filter(|gap| gap.why == UnknownDriftReason::Unread)
        .map(|gap| gap.host.as_str());
    let mut hosts: HashSet<&str> =
        unreadable_hosts.chain(unverified.unchecked.iter().map(|gap| gap.host.as_str())).collect();
    hosts.extend(work_left.iter().map(|work| work.host.as_str()));
    hosts.retain(|host| plan.host_results(host).all(|(_, row)| !row.is_reportable()));
    plan.plays.iter_mut().for_each(|play| play.hosts.retain(|host| !hosts.contains(host.as_str())));
    plan
}

/// Formats the summary line: the numbers of drifted resources, pending handlers, and hosts whose
/// drift is unknown. `has_diff_lines` adds a legend for `-` and `+`.
fn format_summary(
    plan: &Plan,
    unverified: &DriftCoverageGaps,
    work_left: &[WorkLeft],
    has_diff_lines: bool,
) -> String {
    let unknown = &unverified.unknown_hosts;
    let changes = |host| plan.host_results(host).flat_map(|(_, row)| &row.changes);
    let is_known = |host: &&str| {
        plan.host_results(host).any(|(_, row)| !row.changes.is_empty())
            || !unknown.iter().any(|unknown_host| unknown_host.host == *host)
    };
    let hosts: Vec<&str> = plan.hosts().into_iter().filter(is_known).collect();
    let resources_of = |host| {
        changes(host)
            .filter(|change| Kind::of(&change.kind) != Kind::Handler)
            .map(|c| (&c.kind, &c.name))
            .collect::<HashSet<_>>()
            .len()
    };
    let resources: usize = hosts.iter().map(|host| resources_of(host)).sum();
    let handlers = hosts
        .iter()
        .flat_map(|host| changes(host))
        .filter(|change| Kind::of(&change.kind) == Kind::Handler)
        .count();
    let drifted_hosts = hosts.iter().filter(|host| changes(host).next().is_some()).count();
    let totals = plan.totals();
    // Hosts whose ledger could not be read are counted separately.
    let failed = (totals.failed + totals.unreachable).saturating_sub(
        unknown
            .iter()
            .filter(|unknown_host| unknown_host.why == UnknownDriftReason::Failed)
            .count(),
    );
    let counts = [(resources, "resource"), (handlers, "pending handler")];
    let drift_counts: Vec<String> = counts
        .into_iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, noun)| pluralize(count, noun))
        .collect();
    let host_count = pluralize(hosts.len(), "host");
    let mut text = match (drift_counts.is_empty(), failed) {
        (true, 0) if hosts.is_empty() && !unknown.is_empty() => String::new(),
        (true, 0) if work_left.iter().any(|work| work.kind == WorkKind::RecordGap) => {
            "Drift: not known, because a record is incomplete.".to_owned()
        }
        (true, 0) if unverified.unchecked.is_empty() && work_left.is_empty() => {
            format!("Drift: none on {host_count}.")
        }
        (true, 0) => format!("Drift: no differences in what was checked on {host_count}."),
        (true, _) => {
            format!("Drift: not known, {} could not be checked.", pluralize(failed, "task"))
        }
        (false, _) => {
            format!("Drift: {} on {drifted_hosts} of {host_count}.", drift_counts.join(" and "))
        }
    };
    if !unknown.is_empty() {
        let start = if text.is_empty() { "Drift: not" } else { " Not" };
        text += &format!("{start} known for {}.", pluralize(unknown.len(), "host"));
    }
    if !drift_counts.is_empty() && failed > 0 {
        text += &format!(" {} could not be checked.", pluralize(failed, "task"));
    }
    if !drift_counts.is_empty() {
        let legend =
            if has_diff_lines { "`-` is the current state, `+` the recorded one. " } else { "" };
        text += &format!("\n{legend}To see more, plan the playbook.");
        if work_left.iter().all(|work| work.kind != WorkKind::UndoneRun) {
            text += " To correct it, apply the playbook.";
        }
    }
    text
}

/// Lists what earlier runs have left to do, with the hosts that each line applies to.
fn format_work_left(work_left: &[WorkLeft], lists_all: bool) -> String {
    let mut hosts_by_message: IndexMap<(&str, &[String]), IndexSet<&str>> = IndexMap::new();
    for work in work_left {
        let message = work.summary.as_ref().filter(|_| !lists_all).unwrap_or(&work.message);
        hosts_by_message.entry((message, &work.hints)).or_default().insert(&work.host);
    }
    let line = |((message, hints), hosts): ((&str, &[String]), IndexSet<&str>)| {
        let hosts = text::format_hosts(&Vec::from_iter(hosts));
        let line =
            wrap::for_stdout(&format!("  {hosts}: {}\n", escape_single_line(message))).to_string();
        // A command must stay on one line to be copied.
        hints.iter().fold(line, |lines, hint| format!("{lines}    {}\n", escape_single_line(hint)))
    };
    let lines: String = hosts_by_message.into_iter().map(line).collect();
    if lines.is_empty() { lines } else { format!("Work left:\n{lines}") }
}

/// Lists the tasks that were not checked, grouped by reason. `lists_all` disables the per-reason
/// limit.
fn format_unchecked_tasks(unchecked: &[UncheckedTask], lists_all: bool) -> String {
    let mut by_reason: IndexMap<&str, IndexSet<&str>> = IndexMap::new();
    for entry in unchecked {
        by_reason.entry(&entry.reason).or_default().insert(&entry.task);
    }
    let count = by_reason.values().map(IndexSet::len).sum();
    if count == 0 {
        return String::new();
    }
    let limit = if lists_all { usize::MAX } else { MAX_NAMED_TASKS };
    let paragraph = |(reason, tasks): (&str, IndexSet<&str>)| {
        let named: String = tasks
            .iter()
            .take(limit)
            .map(|task| format!("    {}\n", escape_single_line(task)))
            .collect();
        let omitted_note = if tasks.len() > limit {
            format!("    and {} more (listed with `-v`)\n", tasks.len() - limit)
        } else {
            String::new()
        };
        format!("  {}:\n{named}{omitted_note}", escape_single_line(reason))
    };
    format!(
        "Not checked: {}. To check them, plan the playbook.\n{}",
        pluralize(count, "task"),
        by_reason.into_iter().map(paragraph).collect::<String>()
    )
}
