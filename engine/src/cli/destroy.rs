//! `engine destroy`: removes what a project has created.

use super::apply::Apply;
use super::confirm::confirm_plan;
use super::exit::CommandResult;
use super::machines::{self, MachineScope};
use super::plan::{run_exit_code, without_repeated_failures};
use super::rules::{EXIT_REJECTED, InventoryRules, unconfirmed_change_violation};
use super::saved;
use super::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use super::setup::runtime::runtime;
use super::setup::session::{DEFAULT_LOCK_TIMEOUT_SECONDS, Session};
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_INTERRUPTED, EXIT_PENDING};
use plan::event::Observers;
use plan::fingerprint::Fingerprinter;
use plan::unreported::Unreported;
use plan::{Plan, Recorder};
use report::live::ProgressDisplay;
use report::plan::text::{self, Style};
use run::apply::DestroyScope as Scope;
use std::path::PathBuf;
use std::sync::Arc;
use terminal::output::{eprint, print};
use terminal::paint::Paint;
use terminal::prompt::Terminal;
use terminal::{escape, wrap};

/// Examples that `--help` prints after the options.
const EXAMPLES: &str = "\
Examples:
  engine destroy -i hosts.yaml                  Remove what site.yaml has created
  engine destroy -i hosts.yaml --check          Only show what would be removed
  engine destroy -i hosts.yaml --role nginx     Remove what one role has created
  engine destroy -i hosts.yaml --project NAME   Remove a project whose playbook is gone";

/// Remove what a project has created (destructive).
///
/// Shows a plan, asks for confirmation, and then removes the resources in reverse order. As with
/// `engine apply --prune`, a resource is removed only if this project created it and it has not been
/// modified since. Whatever stays is listed, and the exit code is 2 if that is work left. No task or handler runs.
///
/// Virtual machines that the inventory declares are removed with all their data.
///
/// Unlike `engine apply`, this command changes nothing without a terminal, unless you pass `--yes`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Destroy {
    /// The project's playbooks, as passed to `engine apply` [default: site.yaml]
    #[arg(value_name = "PLAYBOOK")]
    playbooks: Vec<PathBuf>,
    /// Project name, as shown by `engine history`; no playbook is then needed
    #[arg(long, value_name = "NAME", env = "ENGINE_PROJECT")]
    project: Option<String>,
    /// Remove only what this role has created, and keep virtual machines
    #[arg(long, value_name = "NAME")]
    role: Option<String>,
    /// Also uninstall the packages that the project installed
    #[arg(long)]
    prune_packages: bool,
    /// Keep virtual machines, and remove only the project's resources on them
    #[arg(long)]
    keep_machines: bool,
    /// Show the plan without removing anything
    #[arg(short = 'C', long, alias = "dry-run")]
    check: bool,
    /// Skip the confirmation prompt (required if there is no terminal)
    #[arg(short = 'y', long, alias = "auto-approve")]
    yes: bool,
    /// Set extra variables from `name=value` pairs, inline YAML or JSON, or `@FILE` (repeatable)
    #[arg(short = 'e', long = "extra-vars", value_name = "VARS")]
    extra_vars: Vec<String>,
    /// Seconds to wait for a host that is locked by another apply
    #[arg(long, value_name = "SECONDS", default_value_t = DEFAULT_LOCK_TIMEOUT_SECONDS)]
    lock_timeout: u64,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Connection options")]
    connection: ConnectionOptions,
}

/// The plan for removing the project's resources from its hosts.
#[derive(Default)]
struct HostPlan {
    plan: Plan,
    unreported: Vec<Unreported>,
    exit_code: u8,
}

impl Destroy {
    pub(super) fn run(&self) -> CommandResult {
        let (mut session, missing_playbook) = self.open_session()?;
        let machine_scope = MachineScope::for_session(&session)?;
        let keeps_machines = self.keep_machines || self.role.is_some();
        let machine_plans =
            if keeps_machines { Vec::new() } else { machine_scope.removal_plans()? };
        let (inventory, limit) = session.inventory_and_limit();
        let mut hosts = inventory.select(limit.unwrap_or("all"))?;
        if machine_scope.report_rule_violation(&machine_plans, self.yes && !self.check)?
            || self.yes
                && !self.check
                && InventoryRules::for_session(&session)
                    .report_first_violation(&hosts, unconfirmed_change_violation)?
        {
            return Ok(EXIT_REJECTED);
        }
        let selected_count = hosts.len();
        // A machine's resources are removed with its disks, so it does not have to be running.
        hosts.retain(|host| keeps_machines || !machine_scope.is_declared_machine(host));
        let has_only_machines =
            hosts.is_empty() && (selected_count > 0 || !machine_plans.is_empty());
        let scope = Arc::new(Scope::new(hosts, self.role.clone()));
        session.set_destroy(scope.clone(), self.prune_packages);
        session.set_lock_timeout(self.lock_timeout);
        session.set_fingerprinter(Arc::new(Fingerprinter::ephemeral(saved::random_key()?)));
        let HostPlan { plan, unreported, exit_code } = match missing_playbook {
            None => plan_and_print(&session, &scope)?,
            Some(_) if has_only_machines => HostPlan::default(),
            Some(errors) => return Err(errors),
        };
        print(&machines::render(&machine_plans, Paint::stdout()));

        let final_code = |code| {
            if code != EXIT_DONE || !scope.is_incomplete() || self.check {
                return code;
            }
            eprint("Work is left. `engine drift` shows how to settle it.\n");
            EXIT_PENDING
        };
        // The hosts must record that the project has gone, or no other owner could ever remove what it shares.
        let releases_resources =
            scope.has_shared_resources() && !self.check && (self.yes || Terminal::open().is_some());
        let changes_hosts = plan.totals().has_work() || releases_resources;
        if !changes_hosts && machine_plans.is_empty() {
            if exit_code == EXIT_DONE {
                print("Nothing to destroy.\n");
            }
            return Ok(final_code(exit_code));
        }
        if self.check {
            return Ok(exit_code);
        }
        if exit_code == EXIT_FAILED {
            eprint(
                "\nNothing was changed, since the plan failed. To leave out the failed hosts, use `--limit`.\n",
            );
            return Ok(exit_code);
        }
        if !self.confirm(&plan, &unreported, !machine_plans.is_empty())? {
            eprint("Nothing was changed.\n");
            return Ok(EXIT_INTERRUPTED);
        }

        let mut exit_code = exit_code;
        if changes_hosts {
            let (hosts, connection) = (self.hosts.clone(), self.connection.clone());
            let apply =
                Apply::for_playbooks(PlaybookOptions::default(), hosts, connection, self.yes);
            let outcome = apply.apply_shown_plan(&session, plan, unreported);
            eprint(&format_not_undone(&scope.take_leftovers(), Paint::stderr()));
            exit_code = outcome?;
        }
        if exit_code == EXIT_INTERRUPTED {
            return Ok(exit_code);
        }
        Ok(match machines::apply(&machine_plans)? {
            EXIT_DONE => final_code(exit_code),
            code => code,
        })
    }

    /// Returns true unless `--check` makes this only a plan.
    pub(super) fn may_change_hosts(&self) -> bool {
        !self.check
    }

    /// Opens the session. If nothing identifies the project, also returns the error about that,
    /// which does not matter if all hosts are machines to remove.
    fn open_session(&self) -> Result<(Session, Option<Vec<Diagnostic>>), Vec<Diagnostic>> {
        let options = PlaybookOptions {
            playbooks: self.playbooks.clone(),
            extra_vars: self.extra_vars.clone(),
            project: self.project.clone(),
            ..PlaybookOptions::default()
        };
        Session::for_playbook_or_project(&self.hosts, &options, &self.connection)
    }

    /// Returns true if `--yes` is given or the user confirms the plan.
    ///
    /// # Errors
    /// Fails if there is no terminal. A script that runs this command by mistake, or with the wrong
    /// inventory, must not remove anything.
    fn confirm(
        &self,
        plan: &Plan,
        unreported: &[Unreported],
        removes_machines: bool,
    ) -> Result<bool, Vec<Diagnostic>> {
        if self.yes {
            return Ok(true);
        }
        if Terminal::open().is_none() {
            let error = Diagnostic::input("`engine destroy` needs confirmation")
                .note("there is no terminal to prompt on; nothing was changed");
            return Err(vec![error.hint("to remove what the plan lists, add `--yes`")]);
        }
        let question = if removes_machines {
            "Remove all of this? All data on the machines is lost, including that of other projects."
        } else if !plan.totals().has_work() {
            "Nothing is removed. Give up this project's share in the resources that are kept?"
        } else {
            "Remove these resources? This cannot be undone."
        };
        confirm_plan(question, plan, unreported)
    }
}

/// Plans the removals from the hosts, and prints the plan with what stays.
fn plan_and_print(session: &Session, scope: &Scope) -> Result<HostPlan, Vec<Diagnostic>> {
    let (recorder, progress) =
        (Arc::new(Recorder::default()), Arc::new(ProgressDisplay::new(session.verbosity, true)));
    let run =
        session.new_plan_run(Arc::new(Observers(vec![recorder.clone(), progress.clone()])))?;
    runtime()?.block_on(async {
        let outcome = run.destroy(&session.playbooks).await;
        run.warn_about_lockouts().await;
        run.remotes.close().await;
        outcome
    })?;
    progress.flush_pending_lines();
    let plan = recorder.take_plan();
    if !plan.hosts().is_empty() {
        let condensed_plan = without_repeated_failures(&plan);
        let style = Style::stdout(session.verbosity > 0);
        print(&text::render_with_style(condensed_plan.as_ref().unwrap_or(&plan), style));
    }
    if plan.totals().has_work() {
        print("Changes made by commands, handlers and delegated tasks are not undone.\n");
    }
    print(&wrap::for_stdout(&format_not_undone(&scope.take_leftovers(), Paint::stdout())));
    eprint(&progress.failure_report());
    Ok(HostPlan { plan, unreported: recorder.take_unreported(), exit_code: run_exit_code(&run) })
}

/// Returns the section that lists what stays on the hosts, or an empty string.
fn format_not_undone(remains: &[String], paint: Paint) -> String {
    if remains.is_empty() {
        return String::new();
    }
    let lines: Vec<String> = remains
        .iter()
        .map(|remainder| format!("  {}\n", escape::escape_single_line(remainder)))
        .collect();
    format!("\n{}\n{}", paint.bold("Not undone:"), lines.concat())
}
