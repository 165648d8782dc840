//! Records the calls of tasks that a plan skips because of an earlier task's result. After a step
//! with unlisted effects, that result is only an expectation.

use crate::apply::context::{TaskContext, calls};
use crate::apply::module::arguments::{content, render_arguments, render_known_arguments};
use crate::apply::module::subject::module_may_have_effects;
use crate::apply::module::target::changed_delegate;
use crate::apply::module::{http, placeholder, synchronized_files};
use crate::apply::outcome::{TaskOutcome, UnreportedChange};
use crate::apply::run::secret_arguments::with_secrets_marked;
use crate::vars::HostScope;
use crate::vars::prediction::without_executing;
use language::yaml::Node;
use plan::calls::{Caller, Grant};
use plan::event::{Notice, Status};
use playbook::short_name;
use protocol::change::Change;
use protocol::value::Value;

impl TaskContext<'_> {
    /// Extends the allowance to the task, or to those of its items, that the plan has skipped.
    pub(super) fn record_skipped_calls(&self, outcome: &TaskOutcome) {
        let Some(log) = self.call_log() else { return };
        let module = short_name(&self.task.action.module);
        let items = outcome.value.get("results").and_then(Value::as_list).unwrap_or_default();
        let has_skipped = outcome.status == Status::Skipped
            || items.iter().any(|item| item.get("skipped").is_some());
        if !has_skipped || !module_may_have_effects(module) || log.is_strict() {
            return;
        }
        let mut scopes = Vec::new();
        let reads_of_items = self.doubtful_reads(|| scopes.extend(self.possible_item_scopes()));
        without_executing(|| {
            for scope in scopes {
                let scope = scope.with_pending(None);
                let is_expected = |node: &Node| {
                    let evaluate = || _ = self.are_false(std::slice::from_ref(node), &scope);
                    !reads_of_items.is_empty() || !self.doubtful_reads(evaluate).is_empty()
                };
                let (expected, fixed): (Vec<Node>, Vec<Node>) =
                    self.inherited.when.iter().cloned().partition(is_expected);
                if !self.are_false(&expected, &scope) || self.are_false(&fixed, &scope) {
                    continue;
                }
                let call = calls::capture(|| self.describe_call(&scope, module));
                // A reviewer sees the gaps only in the call of a program.
                if let Some(call) =
                    call.filter(|call| self.runs_program() || call.is_known_except(&[]))
                {
                    let caller = Caller::of(&self.task_info);
                    log.record_target(caller, self.host, &call);
                    log.record(caller, self.host, &call, Grant::IfReached, false);
                }
            }
        });
    }

    /// Shows a skipped removal to the reviewer, or a program, of which nobody can tell what it destroys.
    fn list_skipped(&self, scope: &HostScope, change: Change) {
        let action =
            UnreportedChange { change, unknown: true, delegate: changed_delegate(self, scope) };
        let outcome = TaskOutcome {
            hidden: scope.hidden,
            unreported: vec![action],
            ..TaskOutcome::skipped(None)
        };
        for UnreportedChange { change, delegate, .. } in outcome.redacted_unreported() {
            let (task, host) = (self.task_info.clone(), self.host.to_owned());
            self.run.observer.notice(&Notice::SkippedProgram { task, host, delegate, change });
        }
    }

    /// Begins the call that the task would make. The condition may exist to prevent an error, which
    /// therefore only leaves the call unknown.
    fn describe_call(&self, scope: &HostScope, module: &str) {
        let args = if self.runs_program() {
            Ok(render_known_arguments(self, scope))
        } else {
            render_arguments(self, scope)
        };
        let Ok(args) = args else { return };
        if modules::registry::is_read_only(module) && !http::is_write(module, &args) {
            return;
        }
        let mut args = with_secrets_marked(module, args, scope.hidden);
        self.run.host_secrets.mark_registered(self.host, &mut args);
        self.begin_call(scope, module, &args);
        self.predict_implementation(&args);
        content::mark_unknown_in_call(module);
        if self.runs_program() {
            self.list_skipped(scope, placeholder::change(self, scope, module, &args));
        } else if args.values().all(|value| value.first_unknown().is_none()) {
            for removal in placeholder::removals(self, module, &args) {
                self.list_skipped(scope, removal);
            }
        }
        // Without its source, the call matches none of the apply, which is then refused.
        if module == "synchronize"
            && let Ok(Some(digest)) = synchronized_files::read_source(self, scope, args.clone())
        {
            calls::update(|call| call.set_content(digest));
        }
        if content::may_send_content(module)
            && let Ok(content::ModuleCall::Ready { args, display, .. }) =
                content::prepare(self, scope, module, args)
        {
            content::add_to_call(&args, &display);
        }
    }
}
