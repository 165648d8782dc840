//! Saved plans: recording the command line, `engine show`, and validating a saved plan before it is
//! applied.

use super::exit::CommandResult;
use super::plan::{OutputOptions, run_plan};
use super::setup::options::{
    ConnectionOptions, InventoryOptions, PlaybookOptions, ProfileOptions, PruneOptions,
    VaultOptions,
};
use super::setup::runtime::runtime;
use super::setup::session::Session;
use super::undo;
use crate::cli::setup::options::InventorySearch;
use data_encoding::HEXLOWER;
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind};
use language::files::project::Project;
use language::files::{checkout, inputs, pinned};
use language::vault::Vault;
use plan::calls::CallIndex;
use plan::compare::{Comparison, Deviation, missing_permissions};
use plan::document::{ExtraVarsSource, PlanDocument, PlanOptions, UndoSummary};
use plan::fingerprint::Fingerprinter;
use plan::hidden_values::{HiddenValues, Source};
use plan::staleness;
use report::live::ProgressDisplay;
use run::apply::UndoScope;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use terminal::output::{eprint, print};
use terminal::paint::Paint;

/// Show a saved plan.
#[derive(Debug, clap::Args)]
pub(super) struct Show {
    /// Plan file written by `engine plan --out`
    #[arg(value_name = "PLAN")]
    path: PathBuf,
    /// Also show context lines in diffs, all lines of long new files, and package dependencies
    #[arg(short = 'v', long = "verbose")]
    verbose: bool,
    #[command(flatten, next_help_heading = "Output options")]
    show: OutputOptions,
}

impl Show {
    pub(super) fn run(&self) -> CommandResult {
        let mut document = PlanDocument::load(&self.path)?;
        if document.is_edited() {
            // Add the warning to the plan itself, so that it appears even if only stdout is kept,
            // as in a pull request comment.
            document.plan.warnings.insert(0, EDITED_MESSAGE.into());
            let warning = Diagnostic::new(
                Kind::Stale,
                format!("the plan `{}` {EDITED_MESSAGE}", self.path.display()),
            )
            .hint("plan again, and review the new plan");
            match self.show.is_text() {
                true => print(&format!("{}\n", warning.render_warning(Paint::stdout().colour))),
                false => eprint(&warning.render_warning(Paint::stderr().colour)),
            }
        }
        self.show.print(&document, self.verbose, || None)?;
        Ok(EXIT_DONE)
    }
}

/// The message for a plan whose digest does not match its content.
const EDITED_MESSAGE: &str = "was changed after it was made: it is not what `engine plan` wrote, and `engine apply` refuses it";

/// Generates a random hex key for a new plan, and returns it with the fingerprinter that uses it.
pub(super) fn new_fingerprinter() -> Result<(String, Arc<Fingerprinter>), Vec<Diagnostic>> {
    let key = random_key()?;
    Ok((key.clone(), Arc::new(Fingerprinter::new(key).with_clone_root(Some(checkout_root())))))
}

/// Generates a random key for the fingerprints of a plan, in hex.
pub(super) fn random_key() -> Result<String, Vec<Diagnostic>> {
    let key = formats::random::bytes::<16>().map_err(|e| {
        vec![
            Diagnostic::new(Kind::System, "cannot generate a key for the plan").note(e.to_string()),
        ]
    })?;
    Ok(HEXLOWER.encode(&key))
}

/// Returns the path of the root of this clone of the project.
fn checkout_root() -> String {
    checkout::root().display().to_string()
}

/// Returns the parts of the command line that a saved plan records.
pub(super) fn recorded_command(
    session: &Session,
    hosts: &InventoryOptions,
    playbook: &PlaybookOptions,
    connection: &ConnectionOptions,
    fingerprinter: Option<&Fingerprinter>,
) -> Result<PlanOptions, Vec<Diagnostic>> {
    let current = std::env::current_dir().unwrap_or_default();
    let directory = current
        .strip_prefix(checkout::root())
        .ok()
        .filter(|directory| !directory.as_os_str().is_empty());
    let portable_path = |source: &String| {
        if Path::new(source).is_absolute() {
            checkout::relative_path(Path::new(source)).display().to_string()
        } else {
            source.clone()
        }
    };
    Ok(PlanOptions {
        root: Some(checkout_root()),
        folder: directory.map(Path::to_path_buf),
        inventory: session.inventory_sources.iter().map(portable_path).collect(),
        limit: hosts.limit.clone(),
        project: session.project().map(str::to_owned),
        playbooks: session.playbooks.iter().map(|path| checkout::relative_path(path)).collect(),
        tags: playbook.tags.clone(),
        skip_tags: playbook.skip_tags.clone(),
        start_at_task: playbook.start_at_task.clone(),
        force_handlers: playbook.force_handlers,
        sensitive: playbook.sensitive.clone(),
        extra_vars: playbook
            .extra_vars
            .iter()
            .map(|option| record_extra_vars(option, fingerprinter))
            .collect::<Result<_, _>>()?,
        user: connection.user.clone(),
        becomes: connection.becomes,
        become_user: connection.become_user.clone(),
        become_method: connection.become_method.clone(),
        connection: connection.connection.clone(),
        ..PlanOptions::default()
    })
}

/// Warns if a plan refers to files outside the project, which other clones will not have.
pub(super) fn warn_about_external_files(command: &PlanOptions) {
    let extra = command.extra_vars.iter().filter_map(|extra| match extra {
        ExtraVarsSource::File { file } => file.strip_prefix('@').map(PathBuf::from),
        ExtraVarsSource::Sealed { .. } => None,
    });
    let all = command
        .inventory
        .iter()
        .map(PathBuf::from)
        .chain(command.playbooks.iter().cloned())
        .chain(extra);
    let external_files: Vec<PathBuf> = all.filter(|path| path.is_absolute()).collect();
    if !external_files.is_empty() {
        let summary = format!(
            "the plan can only be applied on a machine that also has {}",
            language::files::format_path_list(&external_files)
        );
        let warning = Diagnostic::input(summary)
            .note("files outside the project are not included in its clones");
        eprint(&warning.render_warning(Paint::stderr().colour));
    }
}

/// Converts one `-e` option for a saved plan. `@FILE` keeps its path; inline variables keep only
/// their names and a keyed fingerprint.
fn record_extra_vars(
    option: &str,
    fingerprinter: Option<&Fingerprinter>,
) -> Result<ExtraVarsSource, Vec<Diagnostic>> {
    if let Some(file) = option.strip_prefix('@') {
        return Ok(ExtraVarsSource::File {
            file: format!("@{}", checkout::relative_path(Path::new(file)).display()),
        });
    }
    let names =
        run::vars::parse_extra_vars(option, &Vault::new(Vec::new())).map_err(|e| vec![*e])?;
    Ok(ExtraVarsSource::Sealed {
        names: names.into_keys().collect(),
        seal: fingerprinter
            .map(|fingerprinter| fingerprinter.fingerprint_secret(option.into()))
            .unwrap_or_default(),
    })
}

/// A saved plan that has been validated and is ready to apply.
pub(super) struct ValidatedPlan {
    /// The plan as its file has it.
    pub(super) saved: PlanDocument,
    /// The plan with the values that its file hides.
    pub(super) revealed: PlanDocument,
    /// The changes of `revealed`, adapted to this clone.
    pub(super) plan: plan::Plan,
    pub(super) session: Session,
    /// Hosts whose state no longer matches the reviewed plan.
    pub(super) stale_hosts: Vec<String>,
    /// The number of hosts that could be reached for the plan, but not now.
    pub(super) unreachable_count: usize,
    /// For an undo plan: its scope, and a summary of what can no longer be reverted.
    pub(super) undo: Option<(Arc<UndoScope>, UndoSummary)>,
}

/// Reads a saved plan that is to be applied.
pub(super) fn read_unedited(path: &Path) -> Result<PlanDocument, Vec<Diagnostic>> {
    let document = PlanDocument::load(path)?;
    if document.is_edited() {
        let summary = format!("the plan `{}` was changed after it was made", path.display());
        let error = Diagnostic::new(Kind::Stale, summary)
            .note("what it shows may not be what would be done; nothing was changed");
        return Err(vec![error.hint("plan again, and have it reviewed")]);
    }
    Ok(document)
}

/// Checks that a saved plan's inputs are unchanged, and plans every host again. `resumes`
/// is true if an earlier apply of the plan was interrupted. With `needs_all_hosts`, fails if a
/// host has become unreachable.
pub(super) fn validate(
    path: &Path,
    saved: PlanDocument,
    resumes: bool,
    needs_all_hosts: bool,
    hosts: &InventoryOptions,
    playbook: &PlaybookOptions,
    connection: &ConnectionOptions,
) -> Result<ValidatedPlan, Vec<Diagnostic>> {
    let stale_error = |summary: &str| {
        Diagnostic::new(Kind::Stale, format!("the plan `{}` {summary}", path.display()))
    };
    // Include the content in the key, so that an edited plan counts as a different plan.
    let content = serde_json::to_string(&saved.plan)
        .map_err(|error| vec![stale_error("is damaged").note(error.to_string())])?;
    let key = format!("{} {content}", saved.key);
    let reviewed = run::apply::ReviewedPlan { path: path.to_owned(), key };
    enter_plan_directory(path, &saved.command);
    let fingerprinter = Arc::new(
        Fingerprinter::new(saved.key.as_str())
            .with_clone_root(saved.command.root.as_ref().map(|_| checkout_root())),
    );
    let open_session = || {
        let (hosts, playbook, connection) =
            restore_options(&saved.command, hosts, playbook, connection, &fingerprinter)?;
        if saved.undo.is_some() && playbook.playbooks.is_empty() {
            Session::for_project(&hosts, &playbook, &connection)
        } else {
            Session::open(&hosts, &playbook, &connection, true)
        }
    };
    if let Some(applied_at) = saved.applied.as_ref().filter(|_| !resumes) {
        if saved.is_fully_applied {
            // Only the hosts know whether they still have its end state.
            let run = open_session()?.new_run(false, Arc::new(ProgressDisplay::new(0, true)))?;
            runtime()?.block_on(async {
                let hosts = saved.plan.hosts();
                let check_result = run.require_unapplied_plan(&reviewed, hosts.into_iter()).await;
                run.remotes.close().await;
                check_result
            })?;
        }
        return Err(vec![
            reviewed
                .already_applied_error(applied_at, saved.applied_by.as_deref().unwrap_or_default()),
        ]);
    }
    let changed_inputs = saved.stale_inputs();
    if !changed_inputs.is_empty() {
        let all_are_missing =
            saved.inputs.keys().filter(|path| std::fs::File::open(path).is_err()).count()
                == changed_inputs.len();
        let error = changed_inputs
            .into_iter()
            .fold(stale_error("is stale: its inputs have changed"), Diagnostic::note);
        let hint = match all_are_missing {
            true => "apply it in a clone of the repository that it was made in, at the same commit",
            false => "plan again, and have it reviewed",
        };
        return Err(vec![error.hint(hint)]);
    }
    let has_new_sensitive_variables =
        playbook.sensitive.iter().any(|name| !saved.command.sensitive.contains(name));
    let mut session = open_session()?;
    require_same_core_version(path, saved.ansible_core.as_deref())?;
    let scope =
        saved.undo.as_ref().map(|undo| undo::restore_scope(&mut session, undo)).transpose()?;
    // The new plan is only compared, so it need not record what tasks would be allowed.
    let is_strict = session.is_strict();
    session.set_strict(true);
    session.set_fingerprinter(fingerprinter);
    session.set_strict(is_strict);
    session.restore_observation(&saved);
    session.enable_rechecks();
    if resumes {
        session.enable_resume();
        session.set_saved_plan(reviewed.clone());
    }
    session.set_targets(&saved.command.target)?;
    session.set_prune(PruneOptions::from_saved(&saved.command).to_settings())?;
    session.set_prune_selection(run::apply::PruneSelection {
        only: saved.prune_only.clone(),
        except: saved.prune_except.clone(),
    });
    let (mut current, run) = run_plan(&session, &ProfileOptions::default(), Ok)?;
    session.set_prune_decision(run.take_prune_decision());
    let new_inputs = saved.new_inputs(&inputs::recorded_digests());
    if !new_inputs.is_empty() {
        let error = new_inputs
            .into_iter()
            .fold(stale_error("is stale: it now has additional inputs"), Diagnostic::note);
        return Err(vec![error.hint("plan again, and have it reviewed")]);
    }
    let hidden_values = find_hidden_values(&saved);
    let revealed = hidden_values.reveal(&saved);
    // If more variables are redacted now than in the saved plan, the texts cannot be compared. The
    // fingerprints still are.
    hidden_values.hide_replaced_values(&mut current.plan);
    let plan = &current.plan;
    let saved_plan = revealed.relocated_to_clone(plan);
    let became_unreachable = |host: &&str| {
        staleness::is_unreachable(plan, host) && !staleness::is_unreachable(&saved_plan, host)
    };
    if needs_all_hosts && let Some(host) = saved_plan.hosts().into_iter().find(became_unreachable) {
        let unreachable_reason =
            staleness::host_mismatch_reason(&saved_plan, plan, host, true).unwrap_or_default();
        let error = Diagnostic::new(Kind::Unreachable, format!("{host} {unreachable_reason}"));
        return Err(vec![error.note("nothing was changed; the plan can be applied later")]);
    }
    let saved_hosts: indexmap::IndexSet<&str> = saved_plan.hosts().into_iter().collect();
    let all_hosts: indexmap::IndexSet<&str> =
        saved_hosts.iter().copied().chain(plan.hosts()).collect();
    let mut stale_hosts = Vec::new();
    let comparison = Comparison { resumes, compares_text: !has_new_sensitive_variables };
    let saved_calls = CallIndex::new(revealed.calls.clone().unwrap_or_default());
    let new_calls = CallIndex::new(session.take_calls().unwrap_or_default());
    let resolutions = session.call_log().zip(saved.resolutions.as_ref());
    let find_deviations = |host| {
        // These come first, because the other differences may be their consequences.
        let mut deviations: Vec<Deviation> = resolutions
            .iter()
            .flat_map(|(log, saved)| log.changed_resolutions(saved, host))
            .collect();
        deviations.extend(comparison.deviations(
            (&saved_plan, &saved_calls),
            (plan, &new_calls),
            host,
        ));
        deviations.extend(plan::compare::changed_rescues(
            &saved_calls,
            (&current, &new_calls),
            host,
        ));
        if deviations.is_empty() { missing_permissions(&saved, &current, host) } else { deviations }
    };
    // The apply reports these hosts as it does without a plan, and `--resume` continues on them.
    let (unreachable_hosts, all_hosts): (Vec<&str>, Vec<&str>) = all_hosts
        .into_iter()
        .partition(|host| saved_hosts.contains(host) && became_unreachable(host));
    let unreachable_count = unreachable_hosts.len();
    let deviations_by_host: Vec<_> = all_hosts
        .into_iter()
        .map(|host| (host, find_deviations(host)))
        .filter(|(_, deviations)| !deviations.is_empty())
        .collect();
    if !deviations_by_host.is_empty() && !resumes {
        // The hosts may deviate because another copy of this plan has already been applied.
        runtime()?.block_on(async {
            let check_result =
                run.require_unapplied_plan(&reviewed, saved_plan.hosts().into_iter()).await;
            run.remotes.close().await;
            check_result
        })?;
    }
    for (host, deviations) in deviations_by_host {
        match staleness::host_mismatch_reason(&saved_plan, plan, host, session.has_host(host)) {
            Some(reason) => {
                print_deviations(host, &[], &format!("{reason}; nothing is changed there"))
            }
            None => print_deviations(
                host,
                &deviations,
                "no longer matches the plan; nothing is changed there",
            ),
        }
        // An interrupted apply may have left the host halfway through its update.
        if saved_hosts.contains(host) && (resumes || staleness::is_unhealthy(plan, host)) {
            session.add_unhealthy_host(host);
        }
        stale_hosts.push(host.to_string());
    }
    session.set_saved_plan(reviewed);
    let undo = scope.map(|scope| (scope.clone(), scope.take_summary()));
    Ok(ValidatedPlan {
        session,
        stale_hosts,
        unreachable_count,
        plan: saved_plan,
        saved,
        revealed,
        undo,
    })
}

/// Asks whether to apply a plan.
///
/// # Errors
/// An input has changed while the question was open. The apply would read it again.
pub(super) fn confirm_with_unchanged_inputs(
    question: &str,
    plan: &plan::Plan,
) -> Result<bool, Vec<Diagnostic>> {
    let inputs = inputs::recorded_digests();
    // Tasks with `check_mode: false` may have changed files that the plan had read.
    let changed_by_plan = pinned::describe_changes(&inputs);
    if !super::confirm::confirm_plan(question, plan, &[])? {
        return Ok(false);
    }
    let mut changed = pinned::describe_changes(&inputs);
    changed.retain(|change| !changed_by_plan.contains(change));
    if changed.is_empty() {
        return Ok(true);
    }
    let error = Diagnostic::new(Kind::Stale, "the plan is stale: its inputs have changed");
    Err(vec![changed.into_iter().fold(error, Diagnostic::note).hint("plan again")])
}

/// Finds the values that a plan hides, and warns about those that have changed.
fn find_hidden_values(saved: &PlanDocument) -> HiddenValues {
    let (values, changed) = HiddenValues::of_saved_plan(saved);
    for source in changed {
        let summary = match source {
            Source::Variable(name) => {
                format!("the plan was made with a different environment variable `{name}`")
            }
            Source::Outside(label) => {
                format!("the plan was made with a different value from {label}")
            }
            Source::File(path) => format!("the plan was made with a different content of `{path}`"),
        };
        eprint(&Diagnostic::new(Kind::Stale, summary).render_warning(Paint::stderr().colour));
    }
    values
}

/// Fails unless templates follow the same rules as when the plan was made.
fn require_same_core_version(path: &Path, planned: Option<&str>) -> Result<(), Vec<Diagnostic>> {
    let current = language::core_version::description();
    if planned == current.as_deref() {
        return Ok(());
    }
    let [planned, current] = [planned, current.as_deref()]
        .map(|version| version.unwrap_or(language::ANSIBLE_CORE_VERSION));
    let summary = format!(
        "the plan `{}` was made for ansible-core {planned}, but this run is for {current}",
        path.display()
    );
    Err(vec![Diagnostic::new(Kind::Stale, summary).hint(
        "set `ENGINE_ANSIBLE_CORE_VERSION` and `ANSIBLE_JINJA2_NATIVE` as they were for the plan, or plan again",
    )])
}

/// Writes a plan back to its file, unless the file has been removed or now contains another plan.
pub(super) fn update_plan_file(path: &Path, saved: &PlanDocument) -> Result<(), Vec<Diagnostic>> {
    let path = checkout::resolve_cli_path(path);
    if !PlanDocument::load(&path).is_ok_and(|current| current.key == saved.key) {
        tracing::debug!(path = %path.display(), "the plan file was replaced, and is left as it is");
        return Ok(());
    }
    saved.save(&path).map_err(|e| vec![*e])
}

/// Changes to this clone's copy of the directory in which the plan was made, because the plan's
/// paths are relative to it.
fn enter_plan_directory(path: &Path, command: &PlanOptions) {
    let Some(playbook) =
        command.playbooks.first().filter(|playbook| playbook.is_relative() && !playbook.exists())
    else {
        return;
    };
    let directory = command.folder.clone().unwrap_or_default();
    let current = std::env::current_dir().unwrap_or_default();
    let plan_directory = current.join(path).parent().map(Path::to_path_buf).unwrap_or_default();
    let roots = [&current, &plan_directory].into_iter().flat_map(|from| {
        [checkout::repository_root(from).map(Path::to_path_buf), Some(from.clone())]
    });
    if let Some(base) =
        roots.flatten().map(|root| root.join(&directory)).find(|base| base.join(playbook).exists())
    {
        checkout::change_directory(&base);
    }
}

/// Prints a host's deviations from the plan to stderr.
pub(super) fn print_deviations(host: &str, deviations: &[Deviation], summary: &str) {
    let mut error = Diagnostic::new(Kind::Stale, format!("{host} {summary}"));
    let secrets = HiddenValues::collect_without_plan().for_terminal();
    for deviation in deviations {
        let Deviation { task, what, expected, found, .. } = deviation;
        let mut note_text = match found.split_once('\n') {
            // Print a multi-line diff below the summary.
            Some((first, lines)) => format!("{what}: {first}  # {task}\n{lines}"),
            None => format!("{what}: expected {expected}, found {found}  # {task}"),
        };
        secrets.hide_in_text(&mut note_text);
        error = error.note(note_text);
    }
    let error = error.hint("plan again, and have it reviewed");
    eprint(&language::diagnostic::render_all(&[error], Paint::stderr().colour));
}

/// Rebuilds the options of a saved plan. Login and vault options may be overridden. Fails on
/// options that select hosts or tasks, and on `-e` values that differ from the plan's.
fn restore_options(
    command: &PlanOptions,
    hosts: &InventoryOptions,
    playbook: &PlaybookOptions,
    connection: &ConnectionOptions,
    fingerprinter: &Fingerprinter,
) -> Result<(InventoryOptions, PlaybookOptions, ConnectionOptions), Vec<Diagnostic>> {
    let selection_options = [
        ("--inventory", !hosts.inventory.is_empty()),
        ("--limit", hosts.limit.is_some()),
        ("--tags", !playbook.tags.is_empty()),
        ("--skip-tags", !playbook.skip_tags.is_empty()),
        ("--start-at-task", playbook.start_at_task.is_some()),
        ("--force-handlers", playbook.force_handlers),
    ];
    if let Some((option, _)) = selection_options.iter().find(|(_, given)| *given) {
        let error = Diagnostic::input(format!("`{option}` cannot be given with a saved plan"));
        return Err(vec![
            error
                .hint("a saved plan keeps the options it was made with; plan again to change them"),
        ]);
    }
    check_extra_vars(command, &playbook.extra_vars, fingerprinter)?;
    let resolve_cli_path =
        |file: &String| checkout::resolve_cli_path(Path::new(file)).display().to_string();
    let vault = VaultOptions {
        password_files: hosts.vault.password_files.iter().map(resolve_cli_path).collect(),
        ..hosts.vault.clone()
    };
    let hosts = InventoryOptions {
        search: InventorySearch::Off,
        inventory: command.inventory.clone(),
        limit: command.limit.clone(),
        vault,
        ..hosts.clone()
    };
    let mut inline = playbook.extra_vars.iter().filter(|option| !option.starts_with('@'));
    let extra_vars = command.extra_vars.iter().filter_map(|extra| match extra {
        ExtraVarsSource::File { file } => Some(file.clone()),
        ExtraVarsSource::Sealed { .. } => inline.next().cloned(),
    });
    let playbook = PlaybookOptions {
        project: Some(
            playbook
                .project
                .clone()
                .or_else(|| command.project.clone())
                .unwrap_or_else(|| Project::legacy_name(&command.playbooks)),
        ),
        playbooks: command.playbooks.clone(),
        extra_vars: extra_vars.collect(),
        tags: command.tags.clone(),
        skip_tags: command.skip_tags.clone(),
        start_at_task: command.start_at_task.clone(),
        force_handlers: command.force_handlers,
        sensitive: command.sensitive.iter().chain(&playbook.sensitive).cloned().collect(),
    };
    let connection = ConnectionOptions {
        user: connection.user.clone().or_else(|| command.user.clone()),
        becomes: connection.becomes || command.becomes,
        become_user: connection.become_user.clone().or_else(|| command.become_user.clone()),
        become_method: connection.become_method.clone().or_else(|| command.become_method.clone()),
        connection: connection.connection.clone().or_else(|| command.connection.clone()),
        private_key: connection.private_key.as_ref().map(resolve_cli_path),
        connection_password_file: connection
            .connection_password_file
            .as_deref()
            .map(checkout::resolve_cli_path),
        become_password_file: connection
            .become_password_file
            .as_deref()
            .map(checkout::resolve_cli_path),
        ..connection.clone()
    };
    Ok((hosts, playbook, connection))
}

/// Checks that the inline extra variables match the plan's. They may be secrets, so the plan stores
/// only their fingerprint (`seal`) and they must be passed again.
fn check_extra_vars(
    command: &PlanOptions,
    passed_vars: &[String],
    fingerprinter: &Fingerprinter,
) -> Result<(), Vec<Diagnostic>> {
    let mut passed_vars = passed_vars.iter().filter(|option| !option.starts_with('@'));
    for extra in &command.extra_vars {
        let ExtraVarsSource::Sealed { names, seal } = extra else { continue };
        let names = names.join(", ");
        match passed_vars.next() {
            Some(option)
                if fingerprinter.fingerprint_secret(option.as_bytes().to_vec()) == *seal => {}
            Some(_) => {
                return Err(vec![Diagnostic::new(
                    Kind::Stale,
                    format!("the plan was made with a different `-e` for {names}"),
                )]);
            }
            None => {
                let error = Diagnostic::input(format!("the plan was made with `-e` for {names}"));
                let error = error.note(
                    "plans do not store variables from the command line, since they may be secret",
                );
                return Err(vec![error.hint("pass the same `-e` again")]);
            }
        }
    }
    match passed_vars.next() {
        Some(option) => {
            let names = run::vars::parse_extra_vars(option, &Vault::new(Vec::new()))
                .map_err(|e| vec![*e])?;
            let names: Vec<String> = names.into_keys().collect();
            Err(vec![Diagnostic::input(format!(
                "the plan was made without `-e` for {}",
                names.join(", ")
            ))])
        }
        None => Ok(()),
    }
}
