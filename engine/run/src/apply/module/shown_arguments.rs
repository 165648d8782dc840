//! Decides what a plan shows of a Python module's call or of a request: its loop item and its
//! arguments, without the parts that may be secret.

use super::external;
use crate::apply::context::TaskContext;
use crate::apply::run::secret_arguments::has_secret_key;
use crate::vars::HostScope;
use crate::vars::prediction::without_executing;
use language::yaml::{Data, Node};
use playbook::SECRET_NAME_PARTS;
use protocol::model::text::NOT_SHOWN;
use protocol::value::{Map, Value};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The entries that hold a whole document, which may have a secret anywhere.
const DOCUMENT_KEYS: [&str; 7] =
    ["body", "content", "data", "json", "payload", "stdin", "stringdata"];
/// A shorter text is a part of many others by chance.
const MIN_SECRET_BYTES: usize = 4;

/// The rule for one call.
pub(super) struct ShownArguments {
    /// The options that the module declares with `no_log`.
    no_log: Arc<BTreeSet<String>>,
    /// The texts of the call's secret entries, which may be in others too.
    secrets: Vec<String>,
}

impl ShownArguments {
    /// Returns the rule for a call of the task's Python module. Returns `None` if nothing tells which
    /// of its options are secret, as with an action plugin or a module in another language.
    pub(super) fn of_external(
        ctx: &TaskContext<'_>,
        scope: &HostScope,
        args: &Map,
    ) -> Option<Self> {
        Some(Self::new(external::no_log_options(ctx, scope)?, args))
    }

    pub(super) fn of_request(args: &Map) -> Self {
        Self::new(Arc::default(), args)
    }

    fn new(no_log: Arc<BTreeSet<String>>, args: &Map) -> Self {
        let mut rule = ShownArguments { no_log, secrets: Vec::new() };
        let mut secrets = Vec::new();
        rule.collect_secrets(&args.clone().into(), false, &mut secrets);
        rule.secrets = secrets;
        rule
    }

    fn is_secret_key(&self, key: &str) -> bool {
        self.no_log.contains(key) || has_secret_key(key) || key.to_lowercase().contains("header")
    }

    fn collect_secrets(&self, value: &Value, is_secret: bool, secrets: &mut Vec<String>) {
        match value.reveal() {
            Value::Map(entries) => entries.iter().for_each(|(key, value)| {
                let is_secret = is_secret || self.is_secret_entry(entries, &key.to_string());
                self.collect_secrets(value, is_secret, secrets);
            }),
            Value::List(items) => {
                items.iter().for_each(|it| self.collect_secrets(it, is_secret, secrets))
            }
            Value::Null | Value::Bool(_) | Value::Unknown(_) => {}
            text => secrets.extend(is_secret.then(|| text.to_string()).filter(|it| !it.is_empty())),
        }
    }

    /// In `{name: db_password, value: …}`, the name tells what the value is.
    fn is_secret_entry(&self, entries: &Map, key: &str) -> bool {
        let names_secret = |(other, name): (&Value, &Value)| {
            other.as_str() != Some(key) && name.as_str().is_some_and(|it| self.is_secret_key(it))
        };
        match key {
            "value" => self.no_log.contains(key) || entries.iter().any(names_secret),
            // As `dict2items` returns them.
            "key" if entries.len() == 2 && entries.contains_key("value") => {
                self.no_log.contains(key)
            }
            _ => self.is_secret_key(key),
        }
    }

    /// Returns what is shown of one entry of a dictionary, such as an argument.
    pub(super) fn entry(&self, entries: &Map, key: &str, value: &Value) -> Value {
        let is_hidden = self.is_secret_entry(entries, key)
            || DOCUMENT_KEYS.contains(&key.to_lowercase().as_str());
        match value {
            Value::Null | Value::Bool(_) => value.clone(),
            _ if is_hidden => NOT_SHOWN.into(),
            _ => self.value(value),
        }
    }

    fn value(&self, value: &Value) -> Value {
        match value {
            Value::Map(entries) => {
                let entry = |(key, value): (&Value, _)| {
                    (key.clone(), self.entry(entries, &key.to_string(), value))
                };
                entries.iter().map(entry).collect::<Map>().into()
            }
            Value::List(items) => Value::list(items.iter().map(|item| self.value(item))),
            Value::Null | Value::Bool(_) | Value::Unknown(_) | Value::Secret(_) => value.clone(),
            _ if self.may_disclose(&value.to_string()) => NOT_SHOWN.into(),
            _ => value.clone(),
        }
    }

    /// Returns true if a text overlaps a secret, or is a statement such as `SET PASSWORD = …`.
    fn may_disclose(&self, text: &str) -> bool {
        let contains =
            |whole: &str, part: &str| part.len() >= MIN_SECRET_BYTES && whole.contains(part);
        let lower = text.to_lowercase();
        let is_statement = text.contains([' ', '=', ':', '\n']);
        is_statement
            && SECRET_NAME_PARTS.iter().chain(&["identified by"]).any(|it| lower.contains(it))
            || self.secrets.iter().any(|it| it == text || contains(it, text) || contains(text, it))
    }

    /// Returns what is shown of the loop's current item: its label, or else the item itself.
    pub(super) fn item(&self, ctx: &TaskContext<'_>, scope: &HostScope) -> Option<Value> {
        let control = ctx.task.looped.as_ref().and_then(|_| ctx.read_loop_control().ok())?;
        let item = scope.locals.get(control.variable.as_str()).filter(|_| !scope.hidden)?;
        let render = |node| {
            without_executing(|| ctx.run.templates.render_value(node, &scope.template_scope()))
        };
        if let Some(Ok(label)) = control.label.as_ref().map(render) {
            return label.first_unknown().is_none().then(|| self.value(&label));
        }
        // A filter may have encoded the part of the item that a secret comes from.
        let mut sources = String::new();
        ctx.task
            .action
            .args
            .iter()
            .for_each(|(key, node)| self.collect_sources(key, node, false, &mut sources));
        let words: BTreeSet<&str> =
            sources.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
        let is_source = |key: &Value| words.contains(key.to_string().as_str());
        match item {
            _ if item.first_unknown().is_some() => None,
            _ if !words.contains(control.variable.as_str()) => Some(self.value(item)),
            Value::Map(entries) if entries.keys().any(is_source) => {
                let hide = |(key, value): (&Value, &Value)| {
                    (key.clone(), if is_source(key) { NOT_SHOWN.into() } else { value.clone() })
                };
                Some(self.value(&entries.iter().map(hide).collect::<Map>().into()))
            }
            _ => None,
        }
    }

    /// Appends the templates of the secret entries at or below an argument.
    fn collect_sources(&self, key: &str, node: &Node, is_secret: bool, sources: &mut String) {
        let is_secret = is_secret || self.is_secret_key(key);
        match node.data() {
            Data::Str(text) if is_secret => sources.extend([text, " "]),
            Data::List(items) => {
                items.iter().for_each(|it| self.collect_sources("", it, is_secret, sources))
            }
            Data::Map(entries) => entries.iter().for_each(|(key, it)| {
                self.collect_sources(key.as_str().unwrap_or_default(), it, is_secret, sources);
            }),
            _ => {}
        }
    }
}
