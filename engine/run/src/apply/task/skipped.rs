//! Records the calls of tasks that a plan skips because of an earlier task's result. After a step
//! with unlisted effects, that result is only an expectation.

use crate::apply::context::{TaskContext, calls};
use crate::apply::module::arguments::{content, render_arguments, render_known_arguments};
use crate::apply::module::subject::module_may_have_effects;
use crate::apply::module::target::changed_delegate;
use crate::apply::module::{http, placeholder, synchronized_files};
use crate::apply::outcome::{SkippedCall, TaskOutcome, UnreportedChange};
use crate::apply::run::secret_arguments::with_secrets_marked;
use crate::vars::HostScope;
use crate::vars::prediction::without_executing;
use language::yaml::Node;
use plan::calls::{CallLog, Caller, Grant};
use plan::event::{Notice, Status};
use playbook::short_name;
use protocol::value::{Map, Value};

impl TaskContext<'_> {
    /// Extends the allowance to the task, or to those of its items, that the plan has skipped.
    pub(super) fn record_skipped_calls(&self, outcome: &TaskOutcome) {
        let Some(log) = self.call_log().filter(|log| !log.is_strict()) else { return };
        outcome.ruled_out.iter().for_each(|skipped| self.record_skipped(log, skipped));
        let module = short_name(&self.task.action.module);
        let items = outcome.value.get("results").and_then(Value::as_list).unwrap_or_default();
        let has_skipped = outcome.status == Status::Skipped
            || items.iter().any(|item| item.get("skipped").is_some());
        if !has_skipped || !module_may_have_effects(module) {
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
                let args = if self.runs_program() {
                    Ok(render_known_arguments(self, &scope))
                } else {
                    // The condition may exist to prevent this error.
                    render_arguments(self, &scope)
                };
                let skipped = args.ok().and_then(|args| self.describe_skipped(&scope, args));
                // Only a program is granted with gaps, because this result is rarely wrong.
                let skipped =
                    skipped.filter(|it| self.runs_program() || it.call.is_known_except(&[]));
                skipped.iter().for_each(|skipped| self.record_skipped(log, skipped));
            }
        });
    }

    /// Returns the call, if any, of a task that an expected answer rules out. Returns `None` for a
    /// removal with unknown arguments, which a reviewer must not overlook.
    pub(super) fn describe_ruled_out(&self, scope: &HostScope) -> Option<Vec<SkippedCall>> {
        if !module_may_have_effects(short_name(&self.task.action.module)) {
            return Some(Vec::new());
        }
        let args = render_known_arguments(self, scope);
        let may_remove =
            |state: &Value| state.first_unknown().is_some() || state.as_str() == Some("absent");
        if args.get("state").is_some_and(may_remove)
            && args.values().any(|value| value.first_unknown().is_some())
        {
            return None;
        }
        Some(self.describe_skipped(scope, args).into_iter().collect())
    }

    /// Grants a skipped call to the apply, and shows it to the reviewer.
    fn record_skipped(&self, log: &CallLog, SkippedCall { call, listed }: &SkippedCall) {
        let caller = Caller::of(&self.task_info);
        log.record_target(caller, self.host, call);
        log.record(caller, self.host, call, Grant::IfReached, false);
        for UnreportedChange { change, delegate, .. } in listed.iter().cloned() {
            let (task, host) = (self.task_info.clone(), self.host.to_owned());
            self.run.observer.notice(&Notice::SkippedProgram { task, host, delegate, change });
        }
    }

    /// Returns the call that the task would make with these arguments. The plan shows removals, calls
    /// with gaps, and programs, of which nobody can tell what they destroy.
    fn describe_skipped(&self, scope: &HostScope, args: Map) -> Option<SkippedCall> {
        let module = short_name(&self.task.action.module);
        if modules::registry::is_read_only(module) && !http::is_write(module, &args) {
            return None;
        }
        let mut args = with_secrets_marked(module, args, scope.hidden);
        self.run.host_secrets.mark_registered(self.host, &mut args);
        let mut changes = Vec::new();
        let call = calls::capture(|| {
            self.begin_skipped_call(scope, module, &args);
            let has_gaps = calls::current().is_some_and(|call| !call.is_known_except(&[]));
            changes = if self.runs_program() || has_gaps {
                vec![placeholder::change(self, scope, module, &args)]
            } else {
                placeholder::removals(self, module, &args)
            };
        })?;
        let delegate = changed_delegate(self, scope);
        let action =
            |change| UnreportedChange { change, unknown: true, delegate: delegate.clone() };
        let outcome = TaskOutcome {
            hidden: scope.hidden,
            unreported: changes.into_iter().map(action).collect(),
            ..TaskOutcome::skipped(None)
        };
        Some(SkippedCall { call, listed: outcome.redacted_unreported().collect() })
    }

    fn begin_skipped_call(&self, scope: &HostScope, module: &str, args: &Map) {
        self.begin_call(scope, module, args);
        self.predict_implementation(args);
        content::mark_unknown_in_call(module);
        // Without its source, the call matches none of the apply, which is then refused.
        if module == "synchronize"
            && let Ok(Some(digest)) = synchronized_files::read_source(self, scope, args.clone())
        {
            calls::update(|call| call.set_content(digest));
        }
        if content::may_send_content(module)
            && let Ok(content::ModuleCall::Ready { args, display, .. }) =
                content::prepare(self, scope, module, args.clone())
        {
            content::add_to_call(&args, &display);
        }
    }
}
