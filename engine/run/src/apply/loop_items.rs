//! Evaluates the items of `loop` and `with_*`, and the variables of each item.

use crate::apply::action::facts::is_valid_variable_name;
use crate::apply::context::TaskContext;
use crate::apply::context::duration::checked_duration;
use crate::apply::context::keywords::{condition_list, keyword_type_error};
use crate::apply::module::arguments::before_2_19;
use crate::vars::HostScope;
use crate::vars::prediction::without_executing;
use language::diagnostic::{Diagnostic, Result};
use language::yaml::Node;
use playbook::Loop;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use std::time::Duration;

/// The result of every item is kept until the loop ends, at more than a kilobyte each.
const MAX_ITEMS: usize = 500_000;

/// The items of a loop.
pub(crate) enum LoopItems {
    /// The items in order.
    Known(Vec<Value>),
    /// The items are known only after apply. Holds a description of what they depend on.
    Unknown(String),
}

/// The options of `loop_control`.
pub(crate) struct LoopControl {
    /// The variable that holds the item.
    pub(crate) variable: String,
    index_variable: Option<String>,
    pub(crate) label: Option<Node>,
    pub(crate) pause: Duration,
    extended: bool,
    allitems: bool,
    pub(crate) break_when: Vec<Node>,
}

impl LoopControl {
    /// Returns true if `loop_control.label` is set.
    pub(crate) fn is_labelled(&self) -> bool {
        self.label.is_some()
    }

    /// Returns the loop variables for an item that depends on `cause`, at an unknown position.
    pub(crate) fn unknown_loop_variables(&self, cause: &str) -> Map {
        let mut locals = self.loop_variables(&[Value::Null], 0);
        for (name, value) in &mut locals {
            if !matches!(name.as_str(), Some("ansible_loop_var" | "ansible_index_var")) {
                *value = Value::unknown(cause);
            }
        }
        locals
    }

    /// Returns the loop variables for one item.
    pub(crate) fn loop_variables(&self, items: &[Value], number: usize) -> Map {
        let mut locals = Map::default();
        let mut set = |name: &str, value: Value| locals.insert(Value::str(name), value);
        set(&self.variable, items[number].clone());
        set("ansible_loop_var", Value::str(&self.variable));
        if let Some(index) = &self.index_variable {
            set(index, number.into());
            set("ansible_index_var", Value::str(index));
        }
        if self.extended {
            let mut loop_details = Map::default();
            let length = items.len();
            for (name, value) in [
                ("index", Value::from(number + 1)),
                ("index0", number.into()),
                ("revindex", (length - number).into()),
                ("revindex0", (length - number - 1).into()),
                ("first", (number == 0).into()),
                ("last", (number + 1 == length).into()),
                ("length", length.into()),
                ("allitems", Value::list(items.iter().cloned())),
            ] {
                if self.allitems || name != "allitems" {
                    loop_details.insert(Value::str(name), value);
                }
            }
            if number > 0 {
                loop_details.insert("previtem".into(), items[number - 1].clone());
            }
            if number + 1 < length {
                loop_details.insert("nextitem".into(), items[number + 1].clone());
            }
            set("ansible_loop", loop_details.into());
        }
        locals
    }
}

impl TaskContext<'_> {
    /// Evaluates `loop` or `with_*` into a task's items, which may be unknown at plan time. The
    /// items of a secret list stay secret.
    pub(crate) fn loop_items(&self, task_loop: &Loop) -> Result<LoopItems> {
        let template_scope = self.scope.template_scope();
        let value = match &task_loop.lookup {
            None => self.run.templates.render_loop_items(&task_loop.items, &template_scope),
            Some(name) => self.run.templates.lookup(
                name,
                &task_loop.items,
                &self.task.action.module,
                &template_scope,
            ),
        };
        let value = value.map_err(|error| {
            Box::new(before_2_19::add_migration_hints(self, &self.scope, &task_loop.items, *error))
        })?;
        before_2_19::warn_about_text_item(self, task_loop, &value);
        let value = before_2_19::convert_string_to_collection(
            self,
            "loop",
            &value,
            task_loop.items.place(),
        )
        .unwrap_or(value);
        if let Value::Unknown(cause) = value.reveal() {
            return Ok(LoopItems::Unknown(cause.to_string()));
        }
        match value.as_list() {
            Some(items) if items.len() > MAX_ITEMS => {
                let summary = format!(
                    "the loop has {} items, and at most {MAX_ITEMS} are supported",
                    items.len()
                );
                Err(Box::new(Diagnostic::input(summary).at(task_loop.items.place())))
            }
            Some(items) if matches!(value, Value::Secret(_)) => {
                Ok(LoopItems::Known(items.iter().cloned().map(Value::into_secret).collect()))
            }
            Some(items) => Ok(LoopItems::Known(items.to_vec())),
            None => Err(Box::new(
                Diagnostic::input(format!(
                    "`loop` needs a list, not {}",
                    language::diagnostic::with_article(value.type_name())
                ))
                .with_ansible_message(format!(
                    "The `loop` value must resolve to a 'list', not '{}'.",
                    value.python_type()
                ))
                .at(task_loop.items.place())
                .hint(match value.type_name() {
                    "dictionary" => "loop over `dict | dict2items`",
                    _ => "pass a list, or use `| list`",
                }),
            )),
        }
    }

    /// Reads `loop_control`.
    pub(crate) fn read_loop_control(&self) -> Result<LoopControl> {
        let mut control = LoopControl {
            variable: "item".into(),
            index_variable: None,
            label: None,
            pause: Duration::ZERO,
            extended: false,
            allitems: true,
            break_when: Vec::new(),
        };
        let Some(node) = &self.task.loop_control else { return Ok(control) };
        let template_scope = self.scope.template_scope();
        let text = |node: &Node| {
            self.run.templates.render_value(node, &template_scope).map(|v| v.reveal().to_string())
        };
        let name =
            |key: &str, node: &Node| -> Result<String> {
                let name = text(node)?;
                if is_valid_variable_name(&name) {
                    return Ok(name);
                }
                let error = Diagnostic::input(format!(
                    "`{key}` cannot be `{name}`: that is not a valid variable name"
                ))
                .at(node.place());
                Err(Box::new(error.with_ansible_message(format!(
                    "Invalid '{key}': Invalid variable name '{name}'."
                ))))
            };
        let flag = |key: &str, node: &Node| -> Result<bool> {
            let value = self.run.templates.render_value(node, &template_scope)?;
            bool::from_value(&value).map_err(|reason| {
                Box::new(keyword_type_error(key, "bool", &value, &reason).at(node.place()))
            })
        };
        for (key, value) in node.as_map().unwrap_or_default() {
            match key.as_str().unwrap_or_default() {
                "loop_var" => control.variable = name("loop_var", value)?,
                "index_var" => control.index_variable = Some(name("index_var", value)?),
                "label" => control.label = Some(value.clone()),
                "pause" => {
                    let seconds = self.numeric_keyword(Some(value), "pause", &self.scope);
                    let seconds = self.unset_if_unknown(seconds)?.unwrap_or(0.0);
                    control.pause = checked_duration("pause", seconds)?;
                }
                "extended" => control.extended = flag("extended", value)?,
                "extended_allitems" => control.allitems = flag("extended_allitems", value)?,
                "break_when" => control.break_when = condition_list(value),
                other => {
                    let supported = [
                        "loop_var",
                        "index_var",
                        "label",
                        "pause",
                        "extended",
                        "extended_allitems",
                        "break_when",
                    ];
                    return Err(Box::new(
                        Diagnostic::input(format!("`loop_control` has no key `{other}`"))
                            .at(key.place())
                            .suggest_similar(other, supported),
                    ));
                }
            }
        }
        Ok(control)
    }

    /// Returns the scope for an item that depends on `cause`, which is known only after apply.
    pub(crate) fn scope_with_unknown_item(&self, cause: &str) -> HostScope {
        let locals = self
            .read_loop_control()
            .map(|control| control.unknown_loop_variables(cause))
            .unwrap_or_default();
        let scope = self.scope.with_locals(locals);
        scope.with_no_log(self.evaluate_no_log(&scope))
    }

    /// The label of an item in reports.
    pub(crate) fn item_label(
        &self,
        control: &LoopControl,
        item: &Value,
        scope: &HostScope,
    ) -> Result<String> {
        let label = match &control.label {
            None => item.clone(),
            Some(node) => match self.run.templates.render_value(node, &scope.template_scope()) {
                // If the label is unknown at plan time, show the item itself.
                Ok(label) if label.first_unknown().is_some() => item.clone(),
                label => label?,
            },
        };
        Ok(label.redacted().to_string())
    }

    /// Returns the scope of each loop item for which a task that may run would act, or the task's
    /// own scope if it has no loop.
    pub(crate) fn possible_item_scopes(&self) -> Vec<HostScope> {
        let Some(task_loop) = &self.task.looped else {
            return vec![self.scope.with_no_log(self.evaluate_no_log(&self.scope))];
        };
        let (Ok(LoopItems::Known(items)), Ok(control)) =
            (without_executing(|| self.loop_items(task_loop)), self.read_loop_control())
        else {
            return vec![self.scope_with_unknown_item("the loop's items")];
        };
        let scopes = (0..items.len())
            .map(|number| self.scope.with_locals(control.loop_variables(&items, number)));
        scopes.map(|scope| scope.with_no_log(self.evaluate_no_log(&scope))).collect()
    }
}
