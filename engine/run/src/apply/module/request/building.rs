//! Builds the request for a module call from the decisions about it.

use super::ModuleCall;
use super::decision::{Decisions, Settings};
use crate::apply::context::TaskContext;
use crate::apply::module::ContentDisplay;
use crate::apply::module::python_choice::python_candidates;
use crate::apply::module::throttle::throttle_limit;
use crate::apply::run::connection_options::Target;
use crate::apply::run::records::ledger::stable_task_id;
use crate::apply::run::records::unfinished_tasks::{
    MARKER_ARGUMENTS, awaits_verdict, marker_digest,
};
use host::ledger::Precondition;
use language::diagnostic::Result;
use protocol::value::Map;
use protocol::wire::GuardedAttempt;
use protocol::wire::{
    Encoded, JournalStep, LockoutProtection, Mode, Notifications, Operation, Permission,
    ProcessSettings, Recording, Request, Secrecy, Secrets,
};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use transport::ConnectionKind;

/// Returns the playbook directory as the working directory if the task runs on the controller.
/// Otherwise returns `None`, which means the login directory.
pub(crate) fn working_directory(ctx: &TaskContext<'_>, target: &Target) -> Option<PathBuf> {
    let is_local = matches!(target.connection.kind, ConnectionKind::Local);
    // The directory is empty if the playbook was given as a bare file name.
    is_local
        .then(|| std::path::absolute(Path::new(".").join(&ctx.batch.instance.dir)).ok())
        .flatten()
}

impl ModuleCall<'_> {
    /// Builds the request. A live one may make any change until `Gate::restrict` has seen it.
    pub(super) fn build_request(
        &self,
        decisions: &Decisions<'_>,
        Settings { timeout_seconds, targets, environment, record, rollback_timer }: Settings,
        args: Map,
        display: &ContentDisplay,
        step: Option<Box<JournalStep>>,
    ) -> Result<Box<Request>> {
        let ModuleCall { ctx, scope, target, module, traits, .. } = *self;
        let (mode, is_live) = (decisions.mode, decisions.mode.is_live());
        let source = (record.as_ref())
            .map(|record| Encoded::new(&ctx.task_source(scope, &record.host, &args, &environment)));
        let secrets = if record.as_ref().is_some_and(|record| record.secret) {
            Secrets::new(decisions.redactor.secret_strings(), scope.hidden)
                .with_in_names(decisions.redactor.secret_strings_in_names())
        } else {
            Secrets::default()
        };
        let mut notifications = Notifications::default();
        if is_live && !ctx.is_repeated_check {
            notifications.handlers = ctx.handlers_to_record(scope, step.is_some());
            notifications.dependents = ctx.dependents_to_record(step.is_some());
        }
        // A plan enables the lockout guard too, to predict a lockout. `revert_after` replaces it.
        let access_backup_id = if (is_live || !ctx.run.mode.is_apply()) && rollback_timer.is_none()
        {
            ctx.lockout_rollback_id(scope, &target.connection)?
        } else {
            None
        };
        let python_candidates = if traits.gathers_standard_facts || traits.runs_external_module {
            python_candidates(ctx, scope, target)
        } else {
            Vec::new()
        };
        // A host that has left the play gets its handlers only to reload what still runs there.
        let needs_running_service = ctx.batch.is_for_former_host()
            && (traits.manages_service || traits.controls_systemd_units);
        let attempt = self.guarded_attempt(&args, step.as_deref());
        let args = args.into_iter().map(|(name, value)| (name, value.reveal_deep())).collect();
        let permission = if is_live { Permission::Any } else { Permission::ReadOnly };
        let mut request = Box::new(Request {
            process: ProcessSettings {
                environment,
                python_candidates,
                directory: working_directory(ctx, target),
                timeout_seconds,
                outlives_connection: ctx.run.options.outlives_connections
                    && mode == Mode::Apply
                    && (decisions.reach.host || decisions.reach.server),
                ..ProcessSettings::default()
            },
            recording: Recording {
                task_id: self.task_id(),
                role: record.as_ref().and(ctx.inherited.role.as_ref()).map(|it| it.name.clone()),
                task: record,
                handler: ctx.task_info.handler.then(|| ctx.task_info.name.clone()),
                source,
                undo: None,
            },
            notifications,
            secrecy: Secrecy {
                has_secrets: decisions.has_secrets,
                secrets: Secrets { hides_diff: ctx.evaluate_diff(scope) == Some(false), ..secrets },
                redacted_content: display.redacted.clone(),
            },
            planning: decisions.planning.clone(),
            wave: ctx
                .batch
                .group_wave
                .as_ref()
                .and_then(|wave| wave.settings(&target.connection.host)),
            lockout: LockoutProtection { access_backup_id, rollback_timer },
            precondition: needs_running_service
                .then(|| Encoded::new(&Precondition::ServiceIsRunning)),
            is_result_unused: ctx.task.register.is_none()
                && !ctx.task.reads_own_results
                && !ctx.run.observer.needs_return_values(),
            targets,
            step,
            attempt,
            operation: self.job.cloned().map_or(Operation::RunModule, Operation::StartJob),
            ..Request::for_module(ctx.run.new_request_id(), module, args, mode, permission)
        });
        if let Some(machine) = decisions.recording_host
            && is_live
            && decisions.reach.host
        {
            self.keep_undo_data(machine, &mut request)?;
        }
        Ok(request)
    }

    /// Describes a call with `creates` or `removes`, unless its host will not learn how it ends.
    fn guarded_attempt(
        &self,
        args: &Map,
        step: Option<&JournalStep>,
    ) -> Option<Box<GuardedAttempt>> {
        let ctx = self.ctx;
        if !MARKER_ARGUMENTS.iter().any(|name| args.contains_key(*name))
            || self.job.is_some_and(|job| !job.is_awaited)
        {
            return None;
        }
        Some(Box::new(GuardedAttempt {
            project: ctx.run.options.project.clone()?,
            run: ctx.run.records.started.id().to_owned(),
            host: ctx.host.to_owned(),
            task: protocol::url_passwords::redact(&ctx.task_info.name).into_owned(),
            definition: marker_digest(ctx.task).unwrap_or_default(),
            step: step.map(|step| step.id.clone()).unwrap_or_default(),
            awaits_verdict: awaits_verdict(ctx.task),
        }))
    }

    fn task_id(&self) -> String {
        let (ctx, task) = (self.ctx, self.ctx.task);
        let written_name =
            task.name.as_ref().and_then(|name| name.as_str()).unwrap_or(&task.action.module);
        let is_named = playbook::short_name(written_name) != playbook::short_name(self.module);
        stable_task_id(ctx.host, &ctx.task_info.name, is_named, &ctx.task_info.place)
    }

    /// Makes the host keep undo data, with the wave of the change: an undo restores as few hosts at
    /// a time as the apply changed.
    fn keep_undo_data(&self, machine: &str, request: &mut Request) -> Result<()> {
        let ModuleCall { ctx, scope, target, traits, .. } = *self;
        // A loop over `delegate_to` is the usual way to restart members one by one without `serial`.
        let is_delegated_service =
            target.delegate.is_some() && (traits.manages_service || traits.defines_systemd_unit);
        let throttle = throttle_limit(ctx, scope)?.or(is_delegated_service.then_some(1));
        if throttle.is_some() {
            ctx.batch.is_throttled.store(true, Ordering::Relaxed);
        }
        ctx.run.keep_undo_data(machine, ctx.batch.rollout(machine, throttle), request);
        Ok(())
    }
}
