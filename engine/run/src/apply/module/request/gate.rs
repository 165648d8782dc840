//! Decides which changes a request may make: any, the reviewed ones, or none.

use super::ModuleCall;
use super::decision::Decisions;
use crate::apply::context::missing_handlers;
use crate::apply::context::review::Attempt;
use crate::apply::module::target::changed_delegate;
use crate::apply::module::{external, rules};
use crate::apply::run::review::Reviewer;
use language::diagnostic::{Diagnostic, Result};
use protocol::value::Map;
use protocol::wire::{Permission, Request, Response, Status};

/// What a request's changes must pass.
pub(super) enum Gate<'a> {
    Open,
    /// Each change must be in the reviewed plan.
    Review(Box<Reviewer<'a>>),
    /// The task notifies a handler that does not exist. If it made its change, the corrected task
    /// would have nothing to do and would notify no handler, so with `forbids_changes` it may make
    /// none.
    MissingHandler {
        error: Diagnostic,
        forbids_changes: bool,
    },
}

impl<'a> ModuleCall<'a> {
    /// Returns the reviewer of a call, or `None` if the call needs no approval.
    pub(super) fn reviewer(
        &self,
        decisions: &Decisions<'_>,
        args: &Map,
    ) -> Option<Box<Reviewer<'a>>> {
        let ModuleCall { ctx, scope, module, .. } = *self;
        if !decisions.mode.is_live()
            || modules::registry::is_read_only(module)
            || modules::registry::traits(module).not_reviewed
        {
            return None;
        }
        let mut reviewer = ctx.reviewer(scope)?;
        reviewer.redactors.insert(0, decisions.redactor.clone());
        reviewer.delegate = changed_delegate(ctx, scope);
        // An external module is approved as a whole. If the plan does not list it, the agent first
        // runs it in check mode.
        let is_listed = |call| {
            let row = reviewer.to_plan_row(vec![call]);
            row.changes.iter().any(|call| reviewer.review().lists_external_module(call))
        };
        let is_approved_as_a_whole = modules::registry::traits(module).runs_external_module
            && is_listed(external::call_as_change(args))
            && !reviewer.is_call_unreviewed();
        (!is_approved_as_a_whole).then(|| Box::new(reviewer))
    }

    /// Limits what a request may change, and returns the gate that enforces that.
    pub(super) fn restrict(
        &self,
        decisions: &Decisions<'_>,
        reviewer: Option<Box<Reviewer<'a>>>,
        request: &mut Request,
    ) -> Result<Gate<'a>> {
        let ModuleCall { ctx, scope, target, .. } = *self;
        if let Some(reviewer) = &reviewer {
            let item = ctx.task.looped.as_ref().and_then(|_| Attempt::current());
            reviewer.restrict(request, item.map(|attempt| attempt.subject).as_deref());
        }
        ctx.attach_notifier(request);
        if decisions.reach.host {
            rules::attach_protection(ctx, target, request)?;
        }
        Ok(match (reviewer, missing_handlers::error_after_change(ctx, scope)) {
            (Some(reviewer), _) => Gate::Review(reviewer),
            (None, Some(error)) => {
                let forbids_changes = request.is_live() && request.lockout.rollback_timer.is_none();
                if forbids_changes {
                    request.permission = Permission::ReadOnly;
                }
                Gate::MissingHandler { error, forbids_changes }
            }
            (None, None) => Gate::Open,
        })
    }

    /// Reports a missing handler: as an error if the task had something to change, and as a warning if
    /// it had not.
    pub(super) fn report_missing_handler(&self, gate: Gate<'_>, response: &Response) -> Result<()> {
        let Gate::MissingHandler { error, forbids_changes } = gate else { return Ok(()) };
        if forbids_changes && matches!(response.status, Status::Refused) {
            self.ctx.run.stop_with_error(error);
            let summary =
                "the task did not run, because the handler that it notifies does not exist";
            return Err(Box::new(Diagnostic::input(summary)));
        }
        if response.changes.is_empty() && matches!(response.status, Status::Done) {
            self.ctx.run.warn(missing_handlers::as_warning(error));
        }
        Ok(())
    }
}
