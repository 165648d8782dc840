//! The outcome of a task: the value that it registers, and the engine's metadata about it.

pub(crate) mod action_result;
pub(crate) mod diff;
pub(crate) mod disclosure;
pub(crate) mod hidden_names;
pub(crate) mod no_log;
pub(crate) mod output_limit;
pub(crate) mod redacted_urls;

use crate::vars::UncertainNames;
use action_result::{ActionResult, FactOwner};
use language::confinement::{self, IdentityBuilder};
use language::diagnostic::{Diagnostic, Kind};
use language::vault::REDACTED;
use language::vault::Vault;
use language::yaml::Node;
use no_log::hide_change;
use plan::calls::Call;
use plan::event::{Changed, FAILED_WHEN_MESSAGE, Status, TaskResult};
use protocol::change::{Action, Change, Field};
use protocol::kind::{ARGUMENTS_FIELD, Kind as ChangeKind};
use protocol::outcome::FailureCause;
use protocol::url_passwords;
use protocol::value::{Map, Value, private_keys, python_lines};
use std::sync::Arc;
use std::time::Duration;

/// The placeholder for a hidden result. Playbooks and users rely on this exact text.
pub(crate) const CENSORED: &str =
    "the output has been hidden due to the fact that 'no_log: true' was specified for this result";

/// The placeholder for a hidden message.
const HIDDEN_MESSAGE: &str = "(hidden: `no_log: true`)";
/// Replaces the message of a hidden task that needs a decision, which may name a secret path.
const HIDDEN_DECISION_MESSAGE: &str = "an earlier run has begun or completed this command, so it is \
                                       not repeated; `no_log` hides the details";

/// The result of a task or loop item, after `changed_when` and `failed_when` have been applied.
#[derive(Debug, Clone)]
pub(crate) struct TaskOutcome {
    pub(crate) status: Status,
    pub(crate) changed: Changed,
    pub(crate) ignored: bool,
    /// True for a failure that `ignore_errors` does not apply to.
    pub(crate) cannot_be_ignored: bool,
    /// True if the host refused to repeat or skip a command. The hint then has no secrets.
    pub(crate) needs_decision: bool,
    /// True if this combines the results of all items of a loop.
    pub(crate) is_loop_result: bool,
    /// True if the task itself has an error, such as a bad template or argument. `failed_when`
    /// cannot override this.
    pub(crate) is_task_error: bool,
    pub(crate) value: Value,
    pub(crate) facts: Option<Map>,
    pub(crate) fact_owner: FactOwner,
    /// The variables that `set_fact` assigns.
    pub(crate) assignments: Vec<(String, Value)>,
    /// Variables that the task may have set, each with its origin as a clause: `which … may set`.
    pub(crate) possibly_set_variables: Vec<(UncertainNames, String)>,
    pub(crate) changes: Vec<Change>,
    /// Actions that the task performs without reporting a change.
    pub(crate) unreported: Vec<UnreportedChange>,
    /// In a plan that will be applied, the task's calls.
    pub(crate) calls: Vec<PlannedCall>,
    /// The calls that it would make, for the items that only an expected answer has ruled out.
    pub(crate) ruled_out: Vec<SkippedCall>,
    /// False if it is unknown at plan time whether the task runs.
    pub(crate) is_certain_to_run: bool,
    pub(crate) warnings: Vec<String>,
    pub(crate) message: Option<String>,
    /// The redacted description of the last attempt, if the task ran out of retries.
    pub(crate) last_result: Option<String>,
    pub(crate) hint: Option<String>,
    pub(crate) delegate: Option<String>,
    pub(crate) problem: Option<Arc<Diagnostic>>,
    /// The handlers notified by the loop's items, with the source nodes of their names.
    pub(crate) notified_handlers: Option<Vec<(String, Node)>>,
    /// True if the output should be brief.
    pub(crate) quiet: bool,
    /// True if the result is hidden, by `no_log` or by the action itself.
    pub(crate) hidden: bool,
    /// True if the task was not run again because the interrupted run had already completed it.
    pub(crate) is_replayed: bool,
}

/// An action that a task does not report as a change.
#[derive(Debug, Clone)]
pub(crate) struct UnreportedChange {
    pub(crate) change: Change,
    /// True if whether the task runs, or its arguments, are known only after apply.
    pub(crate) unknown: bool,
    pub(crate) delegate: Option<String>,
}

/// A call that a plan makes for a task or loop item.
#[derive(Debug, Clone)]
pub(crate) struct PlannedCall {
    pub(crate) call: Call,
    /// True if the plan shows the call's arguments instead of changes.
    pub(crate) shows_arguments: bool,
    /// True if the plan lists a change or an unreported action for it.
    pub(crate) has_effects: bool,
    pub(crate) delegate: Option<String>,
}

/// The call that a skipped task or loop item would make.
#[derive(Debug, Clone)]
pub(crate) struct SkippedCall {
    pub(crate) call: Call,
    /// What the plan shows of it, without secrets.
    pub(crate) listed: Vec<UnreportedChange>,
}

/// The return key that an action sets if even the keys of its result are unknown at plan time.
pub(crate) const UNKNOWN_RESULT: &str = host::processes::check_mode::UNKNOWN_RESULT_KEY;

/// The return key that an action sets to request brief output.
pub(crate) const QUIET_KEY: &str = "_quiet";

impl TaskOutcome {
    /// Returns an outcome with this status and registered value, and no changes or messages.
    fn with_status(status: Status, value: Value) -> TaskOutcome {
        TaskOutcome {
            status,
            changed: Changed::No,
            ignored: false,
            cannot_be_ignored: false,
            needs_decision: false,
            is_loop_result: false,
            is_task_error: false,
            value,
            facts: None,
            fact_owner: FactOwner::TaskHost,
            assignments: Vec::new(),
            possibly_set_variables: Vec::new(),
            changes: Vec::new(),
            unreported: Vec::new(),
            calls: Vec::new(),
            ruled_out: Vec::new(),
            is_certain_to_run: true,
            warnings: Vec::new(),
            message: None,
            last_result: None,
            hint: None,
            delegate: None,
            problem: None,
            notified_handlers: None,
            quiet: false,
            hidden: false,
            is_replayed: false,
        }
    }

    /// Returns the outcome of a task whose condition is false.
    pub(crate) fn skipped(condition: Option<String>) -> TaskOutcome {
        let mut value = Map::default();
        value.insert("changed".into(), Value::Bool(false));
        value.insert("skipped".into(), Value::Bool(true));
        value.insert("skip_reason".into(), "Conditional result was False".into());
        if let Some(condition) = &condition {
            // A literal `false` condition is shown as a boolean.
            let condition_value =
                if condition == "False" { Value::Bool(false) } else { condition.as_str().into() };
            value.insert("false_condition".into(), condition_value);
        }
        value.insert("failed".into(), Value::Bool(false));
        TaskOutcome {
            message: condition,
            ..TaskOutcome::with_status(Status::Skipped, value.into())
        }
    }

    /// Returns an outcome that is known only after apply.
    pub(crate) fn unknown(register: &str, reason: String) -> TaskOutcome {
        TaskOutcome {
            changed: Changed::Unknown,
            message: Some(reason),
            ..TaskOutcome::with_status(Status::Unknown, Value::unknown(register))
        }
    }

    /// Returns the outcome for an error in the task itself, such as a bad template or argument: a
    /// failure, or unknown if the error is of the kind `Unknown`.
    pub(crate) fn task_error(error: &Diagnostic) -> TaskOutcome {
        TaskOutcome::of(ActionResult::task_error(error), "")
    }

    /// Returns the outcome of an include that cannot be evaluated or loaded. The error is
    /// registered as `reason`.
    pub(crate) fn include_failed(error: &Diagnostic) -> TaskOutcome {
        let mut outcome = TaskOutcome::task_error(error);
        if outcome.status == Status::Failed {
            outcome.set_result_entry("reason", error.ansible_message().into());
            // Only template errors are worded as a task failure.
            if !matches!(error.kind, Kind::Undefined | Kind::Template) {
                outcome.set_result_entry("msg", error.ansible_message().into());
            }
        }
        outcome
    }

    /// Fails the task because a condition on its result cannot be evaluated. The module's return
    /// values and message are kept. As in Ansible, the error is registered as `changed_when_result`
    /// or the equivalent for `keyword`.
    pub(crate) fn fail_with_condition_error(&mut self, keyword: &str, error: &Diagnostic) {
        let failed_before = self.status == Status::Failed;
        let error_result = ActionResult::task_error(error);
        (self.status, self.is_task_error) = (Status::Failed, true);
        if failed_before {
            self.rename_entry("exception", &format!("{keyword}_suppressed_exception"));
        }
        let kind = if failed_before { "Module" } else { "Action" };
        let message = format!(
            "Task failed: {kind} failed: A '{keyword}' expression failed: {}",
            error.ansible_message()
        );
        // `break_when` is evaluated after the item has finished.
        if keyword != "break_when" {
            self.set_default_message(&message);
        }
        self.set_result_entry(&format!("{keyword}_result"), error.ansible_message().into());
        self.set_result_entry("failed", Value::Bool(true));
        self.set_result_entry("exception", "(traceback unavailable)".into());
        (self.message, self.hint, self.problem) =
            (Some(message), error_result.hint, error_result.problem);
    }

    /// Sets `msg` in the registered result unless the module has set it.
    fn set_default_message(&mut self, message: &str) {
        // A message with this prefix was generated from an exception, not by the module.
        let is_meaningful = |existing: &Value| {
            existing.truthy()
                && !existing.as_str().is_some_and(|text| text.starts_with("Task failed: "))
        };
        if !self.value.get("msg").is_some_and(is_meaningful) {
            self.set_result_entry("msg", message.into());
        }
    }

    /// Fails the task because a value that belongs to its result cannot be evaluated. The module's
    /// return values are kept.
    pub(crate) fn fail_with_evaluation_error(&mut self, entry: &str, error: &Diagnostic) {
        let error_result = ActionResult::task_error(error);
        self.status = Status::Failed;
        self.is_task_error = true;
        let message = error_result.message.clone().unwrap_or_default();
        for (name, value) in [
            (entry, message.as_str().into()),
            ("failed", Value::Bool(true)),
            ("msg", message.as_str().into()),
        ] {
            self.set_result_entry(name, value);
        }
        (self.message, self.hint, self.problem) =
            (error_result.message, error_result.hint, error_result.problem);
    }

    /// Fails the task because an item's label cannot be rendered.
    pub(crate) fn fail_with_label_error(&mut self, error: &Diagnostic) {
        let error_result = ActionResult::task_error(error);
        self.status = Status::Failed;
        self.is_task_error = true;
        let message = error.ansible_message();
        self.set_result_entry(
            "msg",
            format!("Failed to template loop_control.label: {message}").into(),
        );
        self.set_result_entry("failed", Value::Bool(true));
        (self.message, self.hint, self.problem) =
            (error_result.message, error_result.hint, error_result.problem);
    }

    /// Converts an action's result to a task's outcome, adding `changed`, `failed`, `stdout_lines`
    /// and the like to the registered value. `register` labels that value if it is wholly unknown.
    pub(crate) fn of(result: ActionResult, register: &str) -> TaskOutcome {
        let ActionResult {
            cause,
            status,
            changed,
            mut returns,
            changes,
            warnings,
            message,
            hint,
            fact_owner,
            assignments,
            delegate,
            is_task_error,
            problem,
            resumed_step,
        } = result;
        if status == Status::Unknown && returns.is_empty() {
            let mut outcome = TaskOutcome::unknown(register, message.unwrap_or_default());
            outcome.changes = changes;
            outcome.delegate = delegate;
            return outcome;
        }
        if returns.contains_key(UNKNOWN_RESULT) {
            return TaskOutcome {
                changed,
                changes,
                warnings,
                delegate,
                ..TaskOutcome::with_status(status, Value::unknown(register))
            };
        }
        let quiet = returns.shift_remove(QUIET_KEY).is_some();
        let hidden = returns.shift_remove("_ansible_no_log").is_some_and(|value| value.truthy());
        let changes_nothing = changes.is_empty();
        let facts = returns.get("ansible_facts").and_then(Value::as_map).cloned();
        for (stream, lines) in [("stdout", "stdout_lines"), ("stderr", "stderr_lines")] {
            if let Some(split) = returns.get(stream).and_then(split_lines)
                && (split.first_unknown().is_some() || !returns.contains_key(lines))
            {
                returns.insert(lines.into(), split);
            }
        }
        let changed_value = match changed {
            Changed::Yes => Value::Bool(true),
            Changed::No => Value::Bool(false),
            Changed::Unknown => Value::unknown("changed"),
        };
        if !warnings.is_empty() && !returns.contains_key("warnings") {
            returns.insert("warnings".into(), warnings.clone().into());
        }
        returns.insert("changed".into(), changed_value);
        returns.insert("failed".into(), Value::Bool(matches!(status, Status::Failed)));
        if status == Status::Skipped {
            returns.insert("skipped".into(), Value::Bool(true));
        }
        if status == Status::Unreachable {
            returns.insert("unreachable".into(), Value::Bool(true));
        }
        if status == Status::Failed && !returns.contains_key("exception") {
            // Ansible puts a Python traceback here. The engine has none.
            returns.insert("exception".into(), "(traceback unavailable)".into());
        }
        if let Some(message) = &message
            && !returns.contains_key("msg")
        {
            returns.insert("msg".into(), message.as_str().into());
        }
        if !warnings.is_empty() {
            returns.insert("warnings".into(), Value::list(warnings.iter().map(Value::str)));
        }
        TaskOutcome {
            status,
            changed,
            is_task_error,
            value: returns.into(),
            facts,
            fact_owner,
            assignments,
            possibly_set_variables: Vec::new(),
            changes,
            unreported: Vec::new(),
            calls: Vec::new(),
            ruled_out: Vec::new(),
            is_certain_to_run: true,
            warnings,
            message,
            last_result: None,
            hint,
            delegate,
            problem,
            notified_handlers: None,
            quiet,
            hidden,
            is_replayed: resumed_step.is_some_and(|earlier| earlier.finished) && changes_nothing,
            ignored: false,
            cannot_be_ignored: false,
            needs_decision: cause == Some(FailureCause::NeedsDecision),
            is_loop_result: false,
        }
    }

    /// Returns true if the result has no messages that could contain secrets.
    pub(crate) fn has_no_messages(&self) -> bool {
        self.message.is_none()
            && self.hint.is_none()
            && self.problem.is_none()
            && self.delegate.is_none()
            && self.warnings.is_empty()
    }

    /// Redacts secrets in all messages.
    pub(crate) fn redacted(mut self, redact: impl Fn(&str) -> String) -> TaskOutcome {
        let text = |text: Option<String>| text.map(|text| redact(&text));
        self.message = text(self.message);
        self.hint = text(self.hint);
        self.delegate = text(self.delegate);
        self.unreported
            .iter_mut()
            .for_each(|action| action.delegate = text(action.delegate.take()));
        self.problem =
            self.problem.map(|problem| Arc::new(problem.as_ref().clone().map_messages(&redact)));
        self.warnings.iter_mut().for_each(|warning| *warning = redact(warning));
        for entry in ["msg", "exception"] {
            if let Some(Value::Str(message)) = self.value.get(entry).cloned() {
                self.set_result_entry(entry, redact(&message).into());
            }
        }
        self
    }

    /// Returns true for a failure that is not ignored.
    pub(crate) fn is_failure(&self) -> bool {
        matches!(self.status, Status::Failed | Status::Unreachable) && !self.ignored
    }

    /// Sets one entry of the registered result.
    pub(crate) fn set_result_entry(&mut self, name: &str, value: Value) {
        let is_unknown = matches!(self.value, Value::Unknown(_));
        let whole = if is_unknown { self.value.as_expected() } else { self.value.clone() };
        if let Some(map) = whole.as_map() {
            let mut map = map.clone();
            map.insert(Value::str(name), value);
            self.value = if is_unknown { self.value.expecting(&map.into()) } else { map.into() };
        }
    }

    /// Adds the loop item to the registered result. An unknown result cannot hold it, so in a diff, the
    /// item becomes a part of its identity: a later task may read `item.item`.
    pub(crate) fn set_item(&mut self, item: &Value) {
        if matches!(self.value, Value::Unknown(_)) && confinement::is_active() {
            let mut builder = IdentityBuilder::default();
            builder.add_value(&self.value);
            builder.add_value(item);
            self.value = Value::unknown(builder.finish().label());
        }
        self.set_result_entry("item", item.clone());
    }

    /// Adds a warning to both the outcome and the registered result.
    pub(crate) fn warn(&mut self, warning: String) {
        self.warnings.push(warning);
        self.set_result_entry("warnings", Value::list(self.warnings.iter().map(Value::str)));
    }

    /// Renames an entry of the registered result, if it exists.
    fn rename_entry(&mut self, from: &str, to: &str) {
        if let Some(map) = self.value.as_map() {
            let mut map = map.clone();
            if let Some(value) = map.shift_remove(from) {
                map.insert(Value::str(to), value);
            }
            self.value = map.into();
        }
    }

    /// Fails the task because a `register` expression cannot be evaluated. The module's return
    /// values are kept.
    pub(crate) fn fail_with_register_error(&mut self, error: &Diagnostic) {
        // An earlier failure takes precedence.
        if matches!(self.status, Status::Failed | Status::Unreachable) {
            return;
        }
        let error_result = ActionResult::task_error(error);
        (self.status, self.is_task_error, self.is_loop_result) = (Status::Failed, true, false);
        self.set_result_entry("failed", Value::Bool(true));
        (self.message, self.hint, self.problem) =
            (error_result.message, error_result.hint, error_result.problem);
    }

    /// Applies the result of `changed_when`, and registers it as `changed_when_result`.
    pub(crate) fn apply_changed_when(&mut self, changed: Changed) {
        self.set_changed(changed);
        if let Some(condition_result) = self.value.get("changed").cloned() {
            self.set_result_entry("changed_when_result", condition_result);
        }
    }

    fn set_changed(&mut self, changed: Changed) {
        self.changed = changed;
        if changed == Changed::No && self.changes.iter().all(protocol::change::Change::may_be_no_op)
        {
            self.suppress_changes();
        }
        self.set_result_entry(
            "changed",
            match changed {
                Changed::Yes => Value::Bool(true),
                Changed::No => Value::Bool(false),
                Changed::Unknown => Value::unknown("changed"),
            },
        );
    }

    /// Stops reporting the task's changes, because the playbook declares that it changes nothing.
    pub(crate) fn suppress_changes(&mut self) {
        let unknown = self.status == Status::Unknown;
        self.unreported.extend(self.changes.drain(..).map(|change| UnreportedChange {
            change,
            unknown,
            delegate: self.delegate.clone(),
        }));
    }

    /// Returns the unreported actions for observers, with secrets redacted.
    pub(crate) fn redacted_unreported(&self) -> impl Iterator<Item = UnreportedChange> {
        self.unreported.iter().map(|UnreportedChange { change, unknown, delegate }| {
            let name = url_passwords::redact(&change.name);
            let fields = if self.hidden { Vec::new() } else { identifying_fields(change) };
            let change = Change {
                fields,
                ..Change::new(change.action, change.kind.clone(), private_keys::redact(&name))
            };
            UnreportedChange {
                change: if self.hidden { hide_change(&change, Value::into_secret) } else { change },
                unknown: *unknown,
                delegate: delegate.clone(),
            }
        })
    }

    /// Applies the result of `failed_when`.
    pub(crate) fn apply_failed_when(&mut self, failed: bool, condition: &str) {
        self.set_result_entry("failed", Value::Bool(failed));
        self.set_result_entry("failed_when_result", Value::Bool(failed));
        if failed && self.status != Status::Failed {
            self.status = Status::Failed;
            self.message.get_or_insert_with(|| format!("`failed_when` is true: {condition}"));
            self.set_default_message(&format!("Task failed: Action failed: {FAILED_WHEN_MESSAGE}"));
        } else if !failed && self.status == Status::Failed {
            self.status = Status::Ok;
            self.message = None;
            self.problem = None;
            self.rename_entry("exception", "failed_when_suppressed_exception");
        }
        if failed {
            self.rename_entry("exception", "failed_when_suppressed_exception");
            self.set_result_entry("exception", "(traceback unavailable)".into());
        }
    }

    /// Hides the details of a `no_log` item, so that the loop's combined result does not reveal
    /// them.
    pub(crate) fn redact_if_hidden(&mut self) {
        if !self.hidden {
            return;
        }
        self.value = std::mem::take(&mut self.value).into_secret();
        self.changes
            .iter_mut()
            .for_each(|change| *change = hide_change(change, Value::into_secret));
        self.unreported = self.redacted_unreported().collect();
        (self.message, self.hint) = self.hidden_message_and_hint();
        (self.problem, self.last_result) = (None, None);
        self.warnings.clear();
    }

    /// Returns what may be shown of a hidden task's failure.
    fn hidden_message_and_hint(&self) -> (Option<String>, Option<String>) {
        if self.needs_decision {
            return (Some(HIDDEN_DECISION_MESSAGE.into()), self.hint.clone());
        }
        (self.message.as_ref().map(|_| HIDDEN_MESSAGE.into()), None)
    }

    /// Returns an item's changes for the loop's combined result. If that result is not hidden, only
    /// secret values get the fingerprints with which an apply checks a hidden item.
    pub(crate) fn into_loop_changes(mut self, is_loop_hidden: bool) -> Vec<Change> {
        if self.hidden && !is_loop_hidden {
            let fields = self.changes.iter_mut().flat_map(|change| &mut change.fields);
            fields.for_each(|field| no_log::hide_field(field, Value::into_secret));
        }
        self.changes
    }

    /// Builds the result for observers, with secrets redacted.
    pub(crate) fn to_task_result(
        &self,
        vault: &Vault,
        elapsed: Duration,
        item: Option<String>,
    ) -> TaskResult {
        let result = self.with_marked_secrets_hidden(elapsed, item);
        redacted_urls::without_url_passwords(disclosure::without_printed_secrets(result, vault))
    }

    fn with_marked_secrets_hidden(&self, elapsed: Duration, item: Option<String>) -> TaskResult {
        let hidden = self.hidden;
        if hidden {
            let commands = self.changes.iter().filter(|change| no_log::hides_name(change));
            commands.for_each(hidden_names::redact_in_later_messages);
        }
        let redact_origin = |change: &Change| Change {
            brought_by: change.brought_by.as_deref().map(hidden_names::redact_hidden_names),
            ..change.clone()
        };
        let changed = || self.value.get("changed").cloned().unwrap_or(Value::Bool(false));
        let censored = || Value::map([("censored", Value::str(CENSORED)), ("changed", changed())]);
        let changes = || {
            self.changes
                .iter()
                .map(|change| redact_origin(&hide_change(change, |_| REDACTED.into())))
                .collect()
        };
        let (hidden_message, hidden_hint) = self.hidden_message_and_hint();
        disclosure::without_private_keys(TaskResult {
            status: self.status,
            changed: if self.is_replayed { Changed::No } else { self.changed },
            ignored: self.ignored,
            rescued: false,
            changes: if hidden {
                changes()
            } else {
                self.changes.iter().map(redact_origin).collect()
            },
            seals: Vec::new(),
            value: if hidden { censored() } else { self.value.redacted() },
            message: if hidden {
                hidden_message
            } else {
                let parts = self.message.iter().chain(&self.last_result);
                parts
                    .map(|part| hidden_names::redact_hidden_names(part))
                    .reduce(|message, last_result| format!("{message}\n{last_result}"))
            },
            hint: if hidden { hidden_hint } else { self.hint.clone() },
            problem: if hidden { None } else { self.problem.clone() },
            warnings: if hidden { Vec::new() } else { self.warnings.clone() },
            delegate: self.delegate.clone(),
            item: if hidden { item.map(|_| REDACTED.into()) } else { item },
            elapsed,
            hidden,
            quiet: self.quiet,
            looped: self.is_loop_result,
            earlier: self.is_replayed,
        })
    }
}

/// Returns the lines of a program's output.
fn split_lines(output: &Value) -> Option<Value> {
    let split = |text: &str| Value::list(python_lines(text).into_iter().map(Value::str));
    match output {
        Value::Str(text) => Some(split(text)),
        Value::Secret(text) => Some(split(&text.to_string()).into_secret()),
        Value::Unknown(unknown) => Some(match unknown.expected().and_then(split_lines) {
            Some(lines) => output.expecting(&lines),
            None => output.clone(),
        }),
        _ => None,
    }
}

/// Returns the arguments that tell one call of a module from another.
fn identifying_fields(change: &Change) -> Vec<Field> {
    // A command's line says enough.
    let is_described = change.action == Action::Run
        && change.resource_kind() != ChangeKind::Command
        && !playbook::controller_actions::traits(&change.kind).runs_command;
    let fields = change.fields.iter().filter(|field| is_described && field.name != ARGUMENTS_FIELD);
    let redact = |field: &Field| {
        let text = field.after.redacted().to_string();
        let is_plain = url_passwords::redact(&text) == text && !private_keys::is_in(&text);
        Field {
            after: if is_plain { field.after.clone() } else { REDACTED.into() },
            ..field.clone()
        }
    };
    fields.map(redact).collect()
}
