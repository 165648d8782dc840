//! Keeps a task from changing a member of a cluster while too many others are unavailable. Any change is
//! refused, because a command or a package may restart the service, and stopping later would leave the
//! member half updated.

use super::ModuleCall;
use super::decision::Decisions;
use super::sending::too_early_error;
use language::diagnostic::Result;
use protocol::change::Change;
use protocol::kind::Kind;
use protocol::wire::{Inspection, Mode, Operation, Permission, Request, Response, Status};

fn is_change(change: &Change) -> bool {
    change.resource_kind() != Kind::PackageLists
}

impl ModuleCall<'_> {
    /// Returns true if the call may change something, and its host must not change.
    fn lacks_room(&self, decisions: &Decisions<'_>) -> bool {
        let is_query = self.ctx.task.is_declared_unchanging()
            && (self.runs_process() || self.traits.sends_http_request);
        self.ctx.batch.require_room_for(self.ctx.host).is_err()
            && (decisions.reach.host || decisions.reach.server)
            && !is_query
            && !self.traits.returns_temporary_path
    }

    /// In an apply, checks a request for a member that must not change. Returns true if the request must be
    /// sent without the permission to change anything.
    pub(super) async fn require_room(
        &self,
        decisions: &Decisions<'_>,
        request: &Request,
    ) -> Result<bool> {
        let ModuleCall { ctx, target, module, traits, .. } = *self;
        if request.mode != Mode::Apply || !self.lacks_room(decisions) {
            return Ok(false);
        }
        // These may update package lists, or run apart from the request, so they are tried in advance.
        let is_tried = traits.installs_packages
            || self.job.is_some()
            || request.lockout.rollback_timer.is_some();
        if !is_tried && !decisions.reach.server {
            return Ok(true);
        }
        if !ctx.start().await {
            return Err(too_early_error());
        }
        let (id, mode) = (ctx.run.new_request_id(), Mode::Check { is_declared_read_only: false });
        let question = Request {
            operation: Operation::Inspect(Inspection::DryRun),
            process: request.process.clone(),
            secrecy: request.secrecy.clone(),
            ..Request::for_module(id, module, request.args.clone(), mode, Permission::ReadOnly)
        };
        let answer =
            ctx.run.remotes.run_request(&target.connection, target.user.as_ref(), question).await?;
        let is_unknown = matches!(answer.status, Status::Unknown(_));
        if decisions.reach.server || is_unknown || answer.changes.iter().any(is_change) {
            ctx.batch.require_room_for(ctx.host)?;
        }
        Ok(false)
    }

    /// In a plan, fails if the apply is certain to be refused.
    pub(super) fn predict_room(
        &self,
        decisions: &Decisions<'_>,
        response: &Response,
    ) -> Result<()> {
        let ctx = self.ctx;
        let is_certain = |change: &Change| is_change(change) && change.brought_by.is_none();
        if ctx.run.mode.predicts_apply()
            && self.lacks_room(decisions)
            && !decisions.mode.is_live()
            && decisions.planning.conditional_task.is_none()
            && !decisions.planning.is_only_checked
            && response.changes.iter().any(is_certain)
        {
            return ctx.batch.require_room_for(ctx.host);
        }
        Ok(())
    }
}
