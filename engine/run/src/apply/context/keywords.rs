//! Evaluates task keywords such as `when`, `no_log`, `timeout` and `ignore_errors`.

use super::TaskContext;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::template::Condition;
use language::yaml::Node;
use playbook::controller_actions::{self, Trait};
use protocol::arguments::FromValue;
use protocol::value::{Value, python_quoted};
use std::time::Duration;

impl TaskContext<'_> {
    /// Returns the value of a boolean keyword, or false if it is unset.
    pub(crate) fn bool_keyword(&self, keyword: &str) -> Result<bool> {
        self.bool_keyword_or(keyword, false)
    }

    /// Returns true if the `diff` keyword is set, or else `--diff`.
    pub(crate) fn wants_diff(&self) -> bool {
        match self.inherited.innermost_keyword("diff") {
            Some(_) => self.bool_keyword("diff").unwrap_or(false),
            None => self.run.fleet.options.diff,
        }
    }

    /// Returns the value of a boolean keyword in `scope`, such as a loop item's scope, or false if
    /// it is unset.
    pub(crate) fn bool_keyword_in(&self, scope: &HostScope, keyword: &str) -> Result<bool> {
        self.evaluate_bool_keyword(scope, keyword, false)
    }

    /// Returns the value of a boolean keyword, or `default` if it is unset.
    pub(crate) fn bool_keyword_or(&self, keyword: &str, default: bool) -> Result<bool> {
        self.evaluate_bool_keyword(&self.scope, keyword, default)
    }

    /// Evaluates a boolean keyword in `scope`, or returns `default`. `ignore_errors` and
    /// `ignore_unreachable` count as true if they are known only after apply.
    fn evaluate_bool_keyword(
        &self,
        scope: &HostScope,
        keyword: &str,
        default: bool,
    ) -> Result<bool> {
        let rendered = match self.effective_keyword(keyword, scope) {
            // A value that is unknown at plan time must not cause a failure.
            Err(error)
                if error.kind == Kind::Unknown
                    && matches!(keyword, "ignore_errors" | "ignore_unreachable") =>
            {
                return Ok(true);
            }
            rendered => rendered?,
        };
        let Some((value, node)) = rendered else { return Ok(default) };
        bool::from_value(&value).map_err(|reason| {
            Box::new(keyword_type_error(keyword, "bool", &value, &reason).at(node.place()))
        })
    }

    /// Evaluates `no_log` for one loop item. If it cannot be evaluated, the result is hidden.
    pub(crate) fn evaluate_no_log(&self, scope: &HostScope) -> bool {
        match self.effective_keyword("no_log", scope) {
            Ok(None) => self.run.options.no_log,
            Ok(Some((value, _))) => bool::from_value(&value).unwrap_or(true),
            Err(error) => {
                // Do not warn about a speculative evaluation, which will be repeated, or about a
                // value known only after apply.
                let should_warn = error.kind != Kind::Unknown
                    && scope.pending.as_ref().is_none_or(|pending| pending.is_valid());
                if let Some(node) =
                    self.inherited.innermost_keyword("no_log").filter(|_| should_warn)
                {
                    // Omit the error, because it may quote the data that should be hidden.
                    let warning = Diagnostic::input(
                        "`no_log` cannot be evaluated here, so all output of the task is hidden",
                    );
                    self.run.compiler.loader.warn(warning.at(node.place()));
                }
                true
            }
        }
    }

    /// Evaluates `diff` for one loop item. If it cannot be evaluated, content is not shown.
    pub(crate) fn evaluate_diff(&self, scope: &HostScope) -> Option<bool> {
        self.effective_keyword("diff", scope).map_or(Some(false), |rendered| {
            rendered.map(|(value, _)| bool::from_value(&value).unwrap_or(false))
        })
    }

    /// Evaluates `no_log` for errors in the loop expression itself, before there is any item.
    pub(crate) fn loop_no_log(&self) -> bool {
        self.effective_keyword("no_log", &self.scope).is_ok_and(|rendered| match rendered {
            Some((value, _)) => bool::from_value(&value).unwrap_or(true),
            None => self.run.options.no_log,
        })
    }

    /// Returns the rendered innermost value of a keyword with its node, or `None` if it is unset or
    /// null. `omit` defers to the enclosing block.
    pub(crate) fn effective_keyword(
        &self,
        keyword: &str,
        scope: &HostScope,
    ) -> Result<Option<(Value, &Node)>> {
        for node in self.inherited.others.get(keyword).into_iter().flatten().rev() {
            let value = self.render_keyword(node, keyword, scope)?;
            if value.as_str() != Some(language::template::OMIT) {
                return Ok(Some((value, node)).filter(|(value, _)| !matches!(value, Value::Null)));
            }
        }
        Ok(None)
    }

    /// Renders a keyword. Returns an error of kind `Unknown` if the value is known only after
    /// apply.
    pub(crate) fn render_keyword(
        &self,
        node: &Node,
        name: &str,
        scope: &HostScope,
    ) -> Result<Value> {
        let value = self.run.templates.render_value(node, &scope.template_scope())?;
        match value.first_unknown() {
            Some(cause) => Err(Box::new(Diagnostic::unknown(name, cause).at(node.place()))),
            None => Ok(value),
        }
    }

    /// The value of a numeric keyword.
    pub(crate) fn numeric_keyword(
        &self,
        node: Option<&Node>,
        name: &str,
        scope: &HostScope,
    ) -> Result<Option<f64>> {
        let Some(node) = node else { return Ok(None) };
        let value = self.render_keyword(node, name, scope)?;
        f64::from_value(&value).map(Some).map_err(|reason| {
            Box::new(keyword_type_error(name, "float", &value, &reason).at(node.place()))
        })
    }

    /// In a plan, ignores an unknown keyword that only affects timing, and so cannot change what the
    /// task does.
    pub(crate) fn unset_if_unknown<T>(&self, keyword: Result<Option<T>>) -> Result<Option<T>> {
        match keyword {
            Err(error) if error.kind == Kind::Unknown && !self.run.mode.is_apply() => Ok(None),
            keyword => keyword,
        }
    }

    /// Evaluates the task's `when`. It is at most unknown on a host that may not be in the play.
    pub(crate) fn evaluate_when(&self, scope: &HostScope) -> Result<(Condition, Option<String>)> {
        let warn = |node: &Node, error: &Diagnostic| self.warn_of_later_error(node, scope, error);
        let (condition, source) = self.evaluate_in_order(&self.inherited.when, scope, warn)?;
        if condition == Condition::False {
            self.classify_false_condition(scope, source.as_deref());
        }
        if condition != Condition::True || self.run.mode.is_apply() {
            return Ok((condition, source));
        }
        let module = playbook::short_name(&self.task.action.module);
        let gathers_facts = controller_actions::has_trait(module, Trait::GathersFacts);
        Ok(match self.run.inventory.conditional_host(self.host) {
            // Gathering facts is harmless, and makes the rest of the play known.
            Some(host) if host.is_new || !gathers_facts => (Condition::Unknown(host.cause), source),
            _ => (condition, source),
        })
    }

    /// Evaluates conditions that must all be true. Returns `False` with the source of the first
    /// false one, otherwise `Unknown` with the source of the first unknown one, otherwise `True`.
    pub(crate) fn evaluate_conditions(
        &self,
        conditions: &[Node],
        scope: &HostScope,
    ) -> Result<(Condition, Option<String>)> {
        self.evaluate_in_order(conditions, scope, |_, _| {})
    }

    /// Like `evaluate_conditions`. `on_later_error` gets the errors that follow an unknown condition.
    fn evaluate_in_order(
        &self,
        conditions: &[Node],
        scope: &HostScope,
        on_later_error: impl Fn(&Node, &Diagnostic),
    ) -> Result<(Condition, Option<String>)> {
        let template_scope = scope.template_scope();
        let mut first_unknown = None;
        for node in conditions {
            match self.run.templates.evaluate_condition(node, &template_scope) {
                Ok(Condition::True) => {}
                Ok(Condition::False) => {
                    return Ok((Condition::False, Some(condition_source(node))));
                }
                Ok(unknown) => {
                    _ = first_unknown.get_or_insert_with(|| (unknown, Some(condition_source(node))))
                }
                // The apply may never reach this condition.
                Err(error) if first_unknown.is_some() => on_later_error(node, &error),
                Err(error) => return Err(error),
            }
        }
        Ok(first_unknown.unwrap_or((Condition::True, None)))
    }

    /// Warns of an error in a condition that follows an unknown one. The plan may not list the task
    /// at all, because the host matches it or a later condition is false.
    fn warn_of_later_error(&self, condition: &Node, scope: &HostScope, error: &Diagnostic) {
        let is_final = scope.pending.as_ref().is_none_or(|pending| pending.is_valid());
        if self.run.mode.is_plan() && is_final && error.kind != Kind::Unknown {
            // Omit the error, because it may quote a secret.
            let warning = Diagnostic::input(
                "this condition cannot be evaluated now; the task may fail if the conditions before it hold",
            );
            self.run.compiler.loader.warn(warning.at(condition.place()));
        }
    }

    /// The task's `timeout`.
    pub(crate) fn timeout(&self, scope: &HostScope) -> Result<Option<Duration>> {
        let Some((value, node)) =
            self.unset_if_unknown(self.effective_keyword("timeout", scope))?
        else {
            return Ok(self.run.options.task_timeout);
        };
        let seconds = i64::from_value(&value);
        let seconds = seconds.map_err(|reason| {
            Box::new(Diagnostic::input(format!("`timeout` {reason}")).at(node.place()))
        })?;
        if !(0..=100_000_000).contains(&seconds) {
            let error = Diagnostic::input(format!(
                "`timeout` must be between 0 and 100000000, not {seconds}"
            ))
            .at(node.place());
            return Err(Box::new(error.with_ansible_message(format!(
                "Timeout {seconds} is invalid, it must be between 0 and 100000000."
            ))));
        }
        Ok(Some(Duration::from_secs(seconds.unsigned_abs())).filter(|limit| !limit.is_zero()))
    }
}

/// Returns the conditions of a keyword that accepts a single condition or a list.
pub(crate) fn condition_list(node: &Node) -> Vec<Node> {
    node.as_list().map_or_else(|| vec![node.clone()], <[Node]>::to_vec)
}

/// Builds the error for a keyword value of the wrong type. `expected_type` is the Python name of
/// the expected type.
pub(crate) fn keyword_type_error(
    keyword: &str,
    expected_type: &str,
    value: &Value,
    reason: &impl std::fmt::Display,
) -> Diagnostic {
    let value_repr = match value {
        Value::Str(text) => python_quoted(text),
        other => other.to_string(),
    };
    let error = Diagnostic::input(format!("`{keyword}` {reason}"));
    error.with_ansible_message(format!("Error processing keyword '{keyword}': The value {value_repr} could not be converted to '{expected_type}'."))
}

/// Returns a condition's source text, for messages.
pub(crate) fn condition_source(node: &Node) -> String {
    node.raw_value().to_string()
}
