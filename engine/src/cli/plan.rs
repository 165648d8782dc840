//! `engine plan`: shows what would change.

use super::diff::{EvaluationRequest, Revisions};
use super::exit::CommandResult;
use super::machines::{MachineScope, PendingMachineChanges};
use super::rules::{self, EXIT_REJECTED, RuleOptions};
use super::setup::options::{
    ConnectionOptions, InventoryOptions, PlanningOptions, PlaybookOptions, ProfileOptions,
    PruneOptions, TargetOptions,
};
use super::setup::runtime::runtime;
use super::setup::session::Session;
use super::{saved, undo};
use language::diagnostic::{
    Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_PENDING, EXIT_STALE, EXIT_UNREACHABLE,
};
use plan::Recorder;
use plan::document::{Commits, PlanDocument};
use plan::event::{Observer, Observers};
use plan::hidden_values::HiddenValues;
use report::live::ProgressDisplay;
use report::plan::overview::Overview;
use report::plan::text::Style;
use report::plan::{html, junit, markdown, text};
use run::apply::{HostExit, Run};
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use terminal::escape;
use terminal::output::{eprint, print, streams_are_merged};
use terminal::paint::Paint;
use transport::quote;

/// Examples that `--help` prints after the options.
const EXAMPLES: &str = "\
Examples:
  engine plan -i hosts.yaml                          Show what site.yaml would change
  engine plan -i hosts.yaml web.yaml --limit web-1   Plan another playbook for one host
  engine plan -i hosts.yaml --out plan.json          Save the plan for `engine apply plan.json`";

/// Show what would change on each host, without changing anything.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Plan {
    /// Exit with code 2 if changes are pending, and 0 if there are none
    #[arg(long)]
    detailed_exitcode: bool,
    /// Also show context lines in diffs, all lines of long new files, package dependencies, and the
    /// causes of unknown results
    #[arg(short = 'D', long)]
    diff: bool,
    /// Save the plan to a file; `engine apply FILE` then applies exactly this plan
    #[arg(short = 'o', long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Separate the changes that the work tree makes to this git revision from drift
    #[arg(long, value_name = "REVISION")]
    base: Option<String>,
    /// Like `--base`, with the commit that the hosts were last applied from
    #[arg(long, conflicts_with = "base")]
    base_last_applied: bool,
    /// Save facts and the results of read-only tasks, without secrets, for `engine diff --snapshot`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    #[command(flatten)]
    planning: PlanningOptions,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Targeting options")]
    target: TargetOptions,
    #[command(flatten, next_help_heading = "Playbook options")]
    playbook: PlaybookOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
    #[command(flatten, next_help_heading = "Output options")]
    show: OutputOptions,
    #[command(flatten, next_help_heading = "Rule options")]
    rules: RuleOptions,
    #[command(flatten, next_help_heading = "Pruning options")]
    prune: PruneOptions,
    #[command(flatten, next_help_heading = "Profiling options")]
    profile: ProfileOptions,
}

/// Output options for plans.
#[derive(Debug, clap::Args, Clone)]
pub(super) struct OutputOptions {
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(super) format: Format,
    /// Maximum size of `markdown` output; file contents are shortened first (pull request comments
    /// are often limited to 65,536 bytes)
    #[arg(long, value_name = "BYTES", default_value_t = 65_000)]
    pub(super) max_bytes: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Format {
    /// Human-readable text
    Text,
    /// JSON, in the same format that `--out` saves
    Json,
    /// Markdown, for pull request comments
    Markdown,
    /// JUnit XML, for CI test reports
    Junit,
    /// A self-contained HTML page
    Html,
}

impl OutputOptions {
    /// Returns true if the format is the plain text for terminals.
    pub(super) fn is_text(&self) -> bool {
        self.format == Format::Text
    }

    /// Prints a plan. `verbose` adds diff context lines and packages installed as dependencies.
    /// `graph` renders the task graph for HTML output.
    pub(super) fn print(
        &self,
        document: &PlanDocument,
        verbose: bool,
        graph: impl FnOnce() -> Option<String>,
    ) -> Result<(), Vec<Diagnostic>> {
        print(&self.render(document, Style::stdout(verbose), graph)?);
        Ok(())
    }

    pub(super) fn with_format(&self, format: Format) -> OutputOptions {
        OutputOptions { format, ..*self }
    }

    /// Returns what `print` prints, with `style` for the text format.
    pub(super) fn render(
        &self,
        document: &PlanDocument,
        style: Style,
        graph: impl FnOnce() -> Option<String>,
    ) -> Result<String, Vec<Diagnostic>> {
        let overview = Overview::new(document);
        Ok(match self.format {
            Format::Text => {
                let undo = document.undo.as_ref();
                undo.map(undo::format_heading).unwrap_or_default()
                    + &text::render_overview(&overview, style)
                    + &undo.map(undo::format_summary).unwrap_or_default()
                    + &text::render_verdicts(&document.verdicts, style.paint)
            }
            Format::Json => document.to_json()?,
            Format::Junit => junit::render_overview(&overview),
            Format::Markdown => markdown::render_overview(&overview, self.max_bytes),
            Format::Html => {
                let subtitle = format!("engine {}, {}", document.program, document.made);
                let page = html::Page {
                    plan: &document.plan,
                    about: subtitle,
                    graph: graph(),
                    timeline: None,
                };
                page.render_overview(&overview)
            }
        })
    }
}

/// Returns a copy of the plan without failure reasons if stdout and stderr are merged, because
/// stderr then repeats them in full. Returns `None` if the plan can be printed unchanged.
pub(super) fn without_repeated_failures(plan: &plan::Plan) -> Option<plan::Plan> {
    let totals = plan.totals();
    if totals.failed + totals.unreachable == 0 || !streams_are_merged() {
        return None;
    }
    let mut plan = plan.clone();
    let tasks = plan.plays.iter_mut().flat_map(|play| &mut play.tasks);
    let rows = tasks.flat_map(|task| task.hosts.values_mut());
    rows.filter(|row| row.failed).for_each(|row| row.reason = None);
    Some(plan)
}

impl Plan {
    pub(super) fn run(&self) -> CommandResult {
        let revisions = self.base.as_deref().map(Revisions::find).transpose()?;
        let mut session = Session::open(&self.hosts, &self.playbook, &self.connection, true)?;
        session.enable_planning_options(&self.planning);
        session.set_targets(&self.target.to_targets())?;
        session.set_prune(self.prune.to_settings())?;
        session.set_prune_selection(self.prune.selection());
        let pending = MachineScope::for_session(&session)?
            .show_plan(self.out.is_none() && self.show.is_text() && self.rules.is_empty())?;
        if pending == PendingMachineChanges::Boot {
            return Ok(if self.detailed_exitcode { EXIT_PENDING } else { EXIT_DONE });
        }
        let (key, fingerprinter) = saved::new_fingerprinter()?;
        // Fingerprints are expensive, so compute them only for plans that can be saved or that
        // rules check.
        let fingerprinter =
            (self.out.is_some() || self.show.format == Format::Json || !self.rules.is_empty())
                .then_some(fingerprinter);
        fingerprinter
            .iter()
            .for_each(|fingerprinter| session.set_fingerprinter(fingerprinter.clone()));
        let grant_log = fingerprinter.is_none().then(|| session.log_grants());
        let recorder = (self.record.is_some() || revisions.is_some() || self.base_last_applied)
            .then(|| session.enable_snapshot_recording());
        let (document, run) = run_plan(&session, &self.profile, |mut document| {
            let mut command = saved::recorded_command(
                &session,
                &self.hosts,
                &self.playbook,
                &self.connection,
                fingerprinter.as_deref(),
            )?;
            self.prune.save_to(&mut command);
            command.target = self.target.to_targets();
            if self.out.is_some() {
                saved::warn_about_external_files(&command);
            }
            (document.command, document.key) = (command, key);
            let grant_log = grant_log.filter(|_| document.plan.totals().has_work());
            document.unsaved_grants = grant_log.map(|log| log.grants()).unwrap_or_default();
            rules::annotate(&session, &mut document);
            let (inventory, _) = session.inventory_and_limit();
            let vault = &inventory.reading.vault;
            let snapshot = recorder.map(|recorder| recorder.finish(inventory, vault));
            if let Some((path, snapshot)) = self.record.as_ref().zip(snapshot.as_ref()) {
                snapshot.write(path)?;
                eprint(&format!("Recorded {}.\n", escape::escape_single_line(&snapshot.summary())));
            }
            let revisions = if self.base_last_applied {
                last_applied_revisions(&document.commits).map_err(warn_drift_is_not_separated).ok()
            } else {
                revisions
            };
            if let Some(revisions) = &revisions {
                let request = EvaluationRequest::new(
                    &self.hosts,
                    &self.playbook,
                    &self.connection,
                    vault.passwords(),
                );
                // The plan is valid without the comparison, and all its changes are still shown.
                match revisions.compare_for_drift(request, snapshot.as_ref()) {
                    Ok(comparison) => {
                        comparison.mark_drift(&mut document);
                        document.base = Some(revisions.base());
                    }
                    Err(errors) => warn_drift_is_not_separated(errors),
                }
            }
            self.rules.check(&session, &mut document)?;
            let secrets = HiddenValues::collect_for_document(&mut document);
            let is_on_terminal = self.show.is_text() && std::io::stdout().is_terminal();
            let unprinted = if is_on_terminal { &secrets.for_terminal() } else { &secrets };
            unprinted.hide_in_saved_plan(&mut document);
            let condensed_plan =
                self.show.is_text().then(|| without_repeated_failures(&document.plan)).flatten();
            let condensed = condensed_plan.map(|plan| document.with_plan(plan));
            self.show.print(
                condensed.as_ref().unwrap_or(&document),
                session.verbosity > 0 || self.diff,
                || super::inspection::graph::svg_if_small(&session),
            )?;
            if let Some(path) = &self.out {
                if self.show.is_text() {
                    secrets.hide_in_saved_plan(&mut document);
                }
                document.save(path)?;
            }
            Ok(document)
        })?;
        let plan = &document.plan;
        let may_observe = run.progress.has_observable_command();
        if session.verbosity > 0 && may_observe && has_unknowns(plan) {
            eprint(OBSERVE_HINT);
        }
        if let Some(path) = &self.out {
            eprint(&saved_message(path, &document));
        }
        let has_changes = plan.totals().has_work() || pending == PendingMachineChanges::WithoutBoot;
        Ok(match run_exit_code(&run) {
            _ if document.is_rejected() => EXIT_REJECTED,
            EXIT_DONE if self.detailed_exitcode && has_changes => EXIT_PENDING,
            code => code,
        })
    }
}

/// Finds the commit that all hosts were last applied from.
fn last_applied_revisions(commits: &Commits) -> Result<Revisions, Vec<Diagnostic>> {
    let problem = match commits.last_applied.split_first() {
        None => "no host has recorded the commit of an earlier apply",
        Some((first, others)) if others.iter().any(|other| other.id != first.id) => {
            "the hosts were last applied from different commits"
        }
        // A host supplies this text, and git would accept any revision expression.
        Some((first, _)) if !first.id.bytes().all(|byte| byte.is_ascii_hexdigit()) => {
            "the hosts have recorded an invalid commit"
        }
        Some((first, _)) => return Revisions::find(&first.id),
    };
    Err(vec![Diagnostic::input(problem)])
}

fn warn_drift_is_not_separated(errors: Vec<Diagnostic>) {
    for error in errors {
        let warning = error.note("drift is not separated from the commit's changes");
        eprint(&warning.render_warning(Paint::stderr().colour));
    }
}

const OBSERVE_HINT: &str = "hint: this plan did not run every registered command. To use a \
    command's result, set `changed_when: false` on it, or add `--observe`. It then runs in a read-only \
    sandbox.\n";

/// Returns true if a task or a value in the plan is known only after apply.
fn has_unknowns(plan: &plan::Plan) -> bool {
    let rows = plan.plays.iter().flat_map(|play| &play.tasks).flat_map(|task| task.hosts.values());
    let mut fields = rows.flat_map(|row| &row.changes).flat_map(|change| &change.fields);
    plan.totals().unknown > 0
        || fields.any(|field| field.partial.is_some() || field.after.first_unknown().is_some())
}

/// Describes what applying the newly saved plan would do.
pub(super) fn saved_message(path: &Path, document: &PlanDocument) -> String {
    let plan = &document.plan;
    let command = format!(
        "`engine apply {}`",
        escape::escape_single_line(&quote(&path.display().to_string()))
    );
    let (totals, hosts) = (plan.totals(), plan.hosts().len());
    if document.is_rejected() {
        format!("Saved, but a rule rejected the plan: {command} refuses it.\n")
    } else if hosts == 0 {
        format!("Saved, but the plan has no hosts: {command} changes nothing.\n")
    } else if totals.unreachable >= hosts && !totals.has_work() {
        format!("Saved, but the plan reached no host: {command} changes nothing.\n")
    } else if totals.failed > 0 {
        format!(
            "Saved, but the plan failed: {command} makes only the changes above, and stops on each host where the plan failed.\n"
        )
    } else if totals.unreachable > 0 {
        format!(
            "Saved, but the plan is incomplete: {command} makes only the changes above, and skips the unreachable hosts.\n"
        )
    } else if document.allowance().is_some()
        || totals.unknown > 0
        || document.unreported().iter().any(|entry| entry.action.rescue.is_some())
    {
        format!("Saved: {command} does no more than this.\n")
    } else {
        format!("Saved: {command} does exactly this.\n")
    }
}

/// Plans the session's playbooks without changing any host, passes the plan to
/// `show`, and prints any failures. Returns the result of `show` and the run.
pub(super) fn run_plan<T>(
    session: &Session,
    profile: &ProfileOptions,
    show: impl FnOnce(PlanDocument) -> Result<T, Vec<Diagnostic>>,
) -> Result<(T, Arc<Run>), Vec<Diagnostic>> {
    let recorder = Arc::new(Recorder::default());
    let progress = Arc::new(ProgressDisplay::new(session.verbosity, true));
    let profiler = profile.profiler(session.opened_at);
    let mut observers: Vec<Arc<dyn Observer>> = vec![recorder.clone(), progress.clone()];
    observers.extend(profiler.clone().map(|profiler| profiler as Arc<dyn Observer>));
    let run = session.new_plan_run(Arc::new(Observers(observers)))?;
    let runtime = runtime()?;
    let outcome = runtime.block_on(async {
        let outcome = if run.is_undo() {
            run.undo(&session.playbooks).await
        } else {
            run.run_playbooks(&session.playbooks).await
        };
        if outcome.is_ok() {
            if !run.is_undo() {
                run.reconcile_ledgers().await;
                run.prune().await;
            }
            run.warn_about_lockouts().await;
        }
        run.remotes.close().await;
        outcome
    });
    recorder.conflict_warnings().into_iter().for_each(|conflict| run.warn(conflict));
    let plan = plan::Plan { left: run.undeclared_resources(), ..recorder.take_plan() };
    progress.flush_pending_lines();
    let commits = Commits { commit: run.commit.get(), last_applied: run.last_commits() };
    let show_result = outcome.and_then(|()| {
        let mut document = PlanDocument::new(plan);
        (document.unreported, document.commits) = (Some(recorder.take_unreported()), commits);
        document.routine = run.routine_tasks();
        show(document)
    });
    eprint(&progress.failure_report());
    profile.print_profile(profiler.as_deref(), &run)?;
    let output = show_result?;
    match run.unmatched_start_at_error() {
        Some(error) => Err(vec![error]),
        None => Ok((output, run)),
    }
}

/// Returns the exit code for the hosts' final states. In order of precedence: refusal by a rule,
/// stale plan, failure, unreachable host.
pub(super) fn run_exit_code(run: &Run) -> u8 {
    if run.is_rejected_by_rule() {
        return EXIT_REJECTED;
    }
    let counts = run.progress.counts();
    let unreachable = counts
        .iter()
        .any(|(_, c, host_exit)| c.unreachable > 0 && *host_exit == Some(HostExit::Unreachable));
    let any_host_exited =
        |why: HostExit| counts.iter().any(|(_, _, host_exit)| *host_exit == Some(why));
    match (any_host_exited(HostExit::Stale), any_host_exited(HostExit::Failed), unreachable) {
        (true, ..) => EXIT_STALE,
        (false, true, _) => EXIT_FAILED,
        (false, false, true) => EXIT_UNREACHABLE,
        _ => EXIT_DONE,
    }
}
