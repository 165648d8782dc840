//! Decides how a module call runs: whether it changes the host, what the ledger learns about it, and
//! what a plan may do for it.

use super::ModuleCall;
use crate::apply::context::calls;
use crate::apply::module::check_mode::{is_only_checked, may_change_host};
use crate::apply::module::environment::{EnvironmentVariables, render_environment};
use crate::apply::module::{ContentDisplay, controller_files, http, journal, revert_after};
use crate::apply::run::options::Observation;
use crate::apply::run::redaction::Redactor;
use contract::module::{Effects, Module};
use language::diagnostic::Result;
use language::yaml::Data;
use protocol::change::ResourcePattern;
use protocol::ledger::{TaskMetadata, TaskOwner};
use protocol::value::{Map, Value};
use protocol::wire::{Mode, ObservedCommand, Planning, RollbackTimer};
use std::sync::Arc;

/// The decisions that are still needed when the response arrives.
pub(super) struct Decisions<'a> {
    pub(super) mode: Mode,
    pub(super) reach: Reach,
    pub(super) declaration: Declaration,
    /// The inventory host whose records get the task. `None` for a delegate outside the inventory.
    pub(super) recording_host: Option<&'a str>,
    pub(super) planning: Planning,
    /// True if what the task writes is secret.
    pub(super) has_secrets: bool,
    pub(super) redactor: Arc<Redactor>,
}

/// The task's evaluated keywords and ledger entry, which move into the request.
pub(super) struct Settings {
    pub(super) timeout_seconds: u64,
    pub(super) targets: Option<Vec<ResourcePattern>>,
    pub(super) environment: EnvironmentVariables,
    pub(super) record: Option<TaskMetadata>,
    pub(super) rollback_timer: Option<RollbackTimer>,
}

/// What a call may change if it is live.
#[derive(Clone, Copy)]
pub(super) struct Reach {
    /// The machine that runs the module.
    pub(super) host: bool,
    /// The server that it sends an HTTP request to.
    pub(super) server: bool,
}

/// What the ledger learns about the resources that a call declares.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Declaration {
    /// A handler or a query declares nothing.
    Nothing,
    /// The agent records them.
    Recorded,
    /// The agent does not record them, so a prune must not conclude that they are no longer declared.
    Unrecorded,
}

/// What a literal `changed_when` claims.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ChangeClaim {
    Never,
    Always,
    /// There is no `changed_when`, or it is an expression.
    Undeclared,
}

impl<'a> ModuleCall<'a> {
    /// Returns true if a read-only task's result may change in the apply, which may then run a task that
    /// the plan has skipped because of it. Tasks that wait or send a request are not repeated for that.
    fn may_enable_skipped_task(&self) -> bool {
        let ModuleCall { ctx, traits, .. } = *self;
        ctx.task.register.is_some()
            && !(traits.not_journalled || traits.not_reviewed || traits.sends_http_request)
            && !traits.gathers_standard_facts
    }

    /// Evaluates the task's keywords for this call. The order matters in a plan: each render may
    /// restrict what the plan executes for the task.
    pub(super) fn decide(
        &self,
        args: &Map,
        display: &ContentDisplay,
    ) -> Result<(Decisions<'a>, Settings)> {
        let ModuleCall { ctx, scope, target, module, traits, .. } = *self;
        let timeout_seconds = ctx.timeout(scope)?.map_or(0, |limit| limit.as_secs());
        // An external module's arguments determine whether it may change anything, so no target
        // selects it.
        let targets = ctx
            .targeted_resources_on(target)
            .map(|targets| if traits.runs_external_module { Vec::new() } else { targets });
        // Rendered before the mode is chosen, because a plan does not execute a task whose
        // environment depends on `ansible_check_mode`.
        let (mut environment, environment_secrets) = render_environment(ctx, scope)?;
        if traits.ignores_home_variable {
            environment.retain(|(name, _)| name != "HOME");
        }
        // `raw` comes here only as a query, and gets no `environment` in the apply.
        if playbook::short_name(&ctx.task.action.module) == "raw" {
            environment.clear();
        }
        let mode = self.mode(targets.is_some())?;
        let conditional_task = calls::conditional_task();
        let recording_host = ctx.run.recording_host(ctx.host, target);
        let record = if self.is_for_ledger(mode, conditional_task.is_some()) {
            let is_secret = scope.hidden || !environment_secrets.is_empty();
            let host = recording_host.unwrap_or(ctx.host).to_owned();
            journal::ledger_record(ctx, module, args, is_secret)
                .map(|record| TaskMetadata { host, ..record })
        } else {
            None
        };
        let redactor = self.register_secrets(args, &environment_secrets);
        let declaration = self.declaration(record.is_some());
        if declaration == Declaration::Recorded {
            ctx.run.records.ledger_usage.record_task(ctx.host, &ctx.task_info.name, target);
        }
        let rollback_timer = revert_after::rollback_timer(ctx, scope)?;
        let placeholder_cause = display.placeholder_cause.as_ref();
        let is_only_checked = is_only_checked(ctx, scope);
        let observed_command =
            self.observed_command(mode, recording_host, conditional_task.is_some());
        let planning = Planning {
            // A temporary path has another name each time.
            reports_present_changes: ctx.run.options.baselines.is_some()
                && matches!(mode, Mode::Plan { .. })
                && !is_only_checked
                && (!modules::registry::is_read_only(module) || self.may_enable_skipped_task())
                && !traits.returns_temporary_path,
            reports_resolutions: matches!(mode, Mode::Plan { .. })
                && ctx.call_log().is_some_and(|log| !log.is_only_displayed()),
            placeholder_cause: placeholder_cause.map(|cause| cause.reveal().to_string()),
            is_only_checked,
            is_before_any_change: !ctx.run.mode.is_apply()
                && ctx.run.progress.has_no_possible_effects(),
            observes: ctx.run.options.observation == Observation::Everything
                && self.may_observe()
                && (observed_command.is_some() || !self.runs_process()),
            observed_command,
            conditional_task,
            // Targets and `revert_after` need the individual paths.
            summarises_trees: matches!(mode, Mode::Plan { .. })
                && targets.is_none()
                && rollback_timer.is_none(),
        };
        let reach = Reach {
            host: !modules::registry::is_read_only(module) || http::saves_response(module, args),
            server: http::may_change_server(module, args),
        };
        let has_secrets = scope.hidden
            || placeholder_cause.is_some_and(Value::has_secret)
            || args.values().any(Value::has_secret);
        if has_secrets || args.contains_key("_secret") {
            controller_files::record_secret_destination(ctx, target, module, args);
        }
        Ok((
            Decisions { mode, reach, declaration, recording_host, planning, has_secrets, redactor },
            Settings { timeout_seconds, targets, environment, record, rollback_timer },
        ))
    }

    /// Decides whether the call changes the host, and otherwise how it is simulated.
    fn mode(&self, has_targets: bool) -> Result<Mode> {
        let ModuleCall { ctx, scope, module, traits, .. } = *self;
        // Even with `check_mode: false`, a plan gains nothing from running these for real, and they
        // would miss the changes of earlier tasks.
        let is_better_simulated = ctx.run.mode.predicts_apply()
            && (traits.returns_temporary_path || only_reads_own_host(module));
        let is_never_targeted = traits.runs_external_module && has_targets;
        let is_apply = ctx.run.mode.is_apply();
        if may_change_host(ctx, scope)? && !is_never_targeted && !is_better_simulated {
            return Ok(if is_apply { Mode::Apply } else { Mode::ApplyDuringPlan });
        }
        let is_declared_read_only = self.change_claim() == ChangeClaim::Never;
        Ok(if is_apply || ctx.run.options.uses_ansible_behaviour {
            Mode::Check { is_declared_read_only }
        } else {
            Mode::Plan { is_declared_read_only }
        })
    }

    fn change_claim(&self) -> ChangeClaim {
        match self.ctx.task.changed_when.as_ref().map(|node| node.data()) {
            Some(Data::Bool(false)) => ChangeClaim::Never,
            Some(Data::Bool(true)) => ChangeClaim::Always,
            _ => ChangeClaim::Undeclared,
        }
    }

    /// Returns true if the ledger gets the task. Even a plan sends it the tasks that the apply will
    /// run, in order to find orphans and conflicts with other projects.
    fn is_for_ledger(&self, mode: Mode, is_conditional: bool) -> bool {
        let run = self.ctx.run;
        if run.mode.is_apply() {
            return mode.is_live();
        }
        !is_conditional && !run.options.uses_ansible_behaviour && self.is_live_in_apply()
    }

    /// Returns false if the apply runs the task in check mode too.
    fn is_live_in_apply(&self) -> bool {
        self.ctx.bool_keyword("check_mode").is_ok_and(|is_set| !is_set)
    }

    fn declaration(&self, has_record: bool) -> Declaration {
        if self.ctx.task_info.handler
            || modules::registry::is_read_only(self.module)
            || self.traits.declares_nothing
        {
            Declaration::Nothing
        } else if has_record && self.job.is_none_or(|job| job.is_awaited) {
            Declaration::Recorded
        } else {
            Declaration::Unrecorded
        }
    }

    /// Returns the redactor for the call's result. Later tasks may read back what this one writes, so
    /// the host's results are searched for its secrets from now on. The values of a `no_log` task
    /// are left out, because they may legitimately appear elsewhere.
    fn register_secrets(&self, args: &Map, environment_secrets: &[Value]) -> Arc<Redactor> {
        let (ctx, vault) = (self.ctx, self.ctx.run.templates.vault());
        let redactor = Redactor::for_task(args, environment_secrets, vault);
        let redactor = Arc::new(redactor.with_known(ctx.run.host_secrets.sent_to(ctx.host)));
        let values = || args.values().chain(environment_secrets);
        if !self.scope.hidden && values().any(Value::has_secret) {
            let parts = Redactor::for_secret_parts(values(), vault);
            ctx.run.host_secrets.remember_values(ctx.host, &parts);
        }
        redactor
    }

    fn may_observe(&self) -> bool {
        self.ctx.run.mode.predicts_apply() && self.is_live_in_apply()
    }

    /// Returns the settings for running the call's command in the sandbox, if a plan does. Otherwise
    /// records whether `--observe` would help, for the hint at the end of a plan.
    fn observed_command(
        &self,
        mode: Mode,
        recording_host: Option<&str>,
        is_conditional: bool,
    ) -> Option<Box<ObservedCommand>> {
        let ModuleCall { ctx, target, .. } = *self;
        let (task, options, claim) = (ctx.task, &ctx.run.options, self.change_claim());
        let is_query = claim == ChangeClaim::Never;
        // The output of a command that may not run, or runs with other variables, is of no use.
        let is_other_command = is_conditional || calls::has_unknown_environment();
        // Handlers and background jobs exist to change something, which the sandbox would stop.
        let is_meant_to_change = claim == ChangeClaim::Always
            || !is_query && (ctx.task_info.handler || task.background.is_some());
        if !self.may_observe()
            || !self.runs_process()
            || mode.is_live() && !is_query
            || is_other_command
            || is_meant_to_change
        {
            return None;
        }
        let is_observed = match options.observation {
            Observation::Nothing => return None,
            Observation::Queries => {
                is_query && task.register.is_some() && task.background.is_none()
            }
            Observation::Everything => true,
        };
        if !is_observed {
            task.register.iter().for_each(|_| ctx.run.progress.record_observable_command());
            return None;
        }
        let prediction = ctx.run.fleet.prediction.as_ref()?;
        let owner = options.project.clone().zip(recording_host);
        // A task with `until` waits for its answer to change.
        let waits = task.until.is_some() || task.retries.is_some();
        Some(Box::new(ObservedCommand {
            may_expect_answer: options.expects_answers() && is_query && !waits,
            owner: owner.map(|(project, host)| TaskOwner { project, host: host.to_owned() }),
            follows_unseen_step: [ctx.host, &target.connection.host]
                .iter()
                .any(|machine| prediction.expectations.has_unseen_step(machine)),
        }))
    }

    /// Returns true if the module does nothing but run a process of the user's choice.
    pub(super) fn runs_process(&self) -> bool {
        self.traits.only_runs_program && self.traits.starts_process
    }
}

/// Returns true if a module only reads the state of its host.
pub(in crate::apply::module) fn only_reads_own_host(module: &str) -> bool {
    let is_local = |module: &Module| module.effects == Effects::Local || module.tells_facts;
    modules::registry::is_read_only(module) && modules::registry::find(module).is_some_and(is_local)
}
