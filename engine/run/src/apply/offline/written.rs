//! Tasks and variables as they are written. A diff shows these if it cannot compute their effects.

use super::attributes::RenderedArgument;
use super::{content, reads};
use crate::apply::context::TaskContext;
use crate::declarations::Setting;
use crate::vars::HostScope;
use language::confinement::IdentityBuilder;
use language::offline;
use language::template::{Binding, Scope};
use language::vault::REDACTED;
use language::yaml::{Data, Node};
use playbook::{SECRET_NAME_PARTS, short_name};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

/// The last words of other names that often hold secrets, as in `db_pass`.
const SECRET_NAME_ENDINGS: [&str; 7] = ["apikey", "key", "pass", "passwd", "psk", "pw", "salt"];
/// A longer list is taken for independent entries, of which only the neighbours belong together.
const MAX_COMMAND_LINE_ITEMS: usize = 12;

fn mentions_secret(text: &str) -> bool {
    let text = text.to_lowercase();
    SECRET_NAME_PARTS.iter().any(|part| text.contains(part))
}

/// Hides the parts of a value that look secret. The `no_log` of a task that is not loaded is unknown.
pub(super) fn without_likely_secrets(name: &str, value: &Value) -> Value {
    let ending = name.rsplit(['_', '-']).next().unwrap_or_default().to_lowercase();
    match value {
        Value::Bool(_) => value.clone(),
        _ if mentions_secret(name) || SECRET_NAME_ENDINGS.contains(&ending.as_str()) => {
            REDACTED.into()
        }
        Value::Str(text) if mentions_secret(text) => REDACTED.into(),
        // In `[--password, x]` and `{name: password, value: x}`, the secret is another entry.
        Value::List(items) if items.iter().filter_map(Value::as_str).any(mentions_secret) => {
            if items.len() <= MAX_COMMAND_LINE_ITEMS {
                return REDACTED.into();
            }
            let item = |(index, item): (usize, &Value)| {
                let neighbours = items.iter().take(index + 2).skip(index.saturating_sub(1));
                if neighbours.filter_map(Value::as_str).any(mentions_secret) {
                    REDACTED.into()
                } else {
                    without_likely_secrets("", item)
                }
            };
            Value::list(items.iter().enumerate().map(item))
        }
        Value::Map(entries)
            if entries.iter().any(|(key, item)| {
                !mentions_secret(&key.to_string()) && item.as_str().is_some_and(mentions_secret)
            }) =>
        {
            REDACTED.into()
        }
        Value::List(items) => {
            Value::list(items.iter().map(|item| without_likely_secrets("", item)))
        }
        Value::Map(entries) => {
            let entry = |(key, item): (&Value, &Value)| {
                (key.clone(), without_likely_secrets(&key.to_string(), item))
            };
            entries.iter().map(entry).collect::<Map>().into()
        }
        _ => value.clone(),
    }
}

fn without_ciphertexts(node: &Node) -> Value {
    match node.data() {
        Data::Vault(_) => REDACTED.into(),
        Data::List(items) => Value::list(items.iter().map(without_ciphertexts)),
        Data::Map(pairs) => pairs
            .iter()
            .map(|(key, item)| (key.raw_value(), without_ciphertexts(item)))
            .collect::<Map>()
            .into(),
        _ => node.raw_value(),
    }
}

/// Returns a definition as it may be published.
fn text_of(name: &str, node: &Node) -> String {
    let source = &node.place().source;
    if source.is_secret() || !offline::is_in_repository(source.path()) {
        return REDACTED.to_owned();
    }
    let argument =
        RenderedArgument::new(name, without_likely_secrets(name, &without_ciphertexts(node)));
    match &argument.value {
        Value::List(items) if !items.is_empty() => {
            super::attributes::readable_yaml(&argument.displayed_value())
        }
        Value::Bool(flag) => flag.to_string(),
        Value::Str(text) if text.is_empty() => "''".to_owned(),
        _ => argument.text().to_string(),
    }
}

/// Returns true if reports must not show the task's values.
pub(super) fn is_hidden(ctx: &TaskContext<'_>, scope: &HostScope) -> bool {
    scope.hidden || ctx.evaluate_no_log(scope) || ctx.evaluate_diff(scope) == Some(false)
}

/// Returns the argument because of which the task leaves an existing result alone.
pub(super) fn creation_only_by(ctx: &TaskContext<'_>) -> Option<&'static str> {
    let writes_file = matches!(short_name(&ctx.task.action.module), "copy" | "template");
    ctx.task.action.args.iter().find_map(|(name, node)| match name.as_str() {
        "creates" => Some("creates"),
        "force" if writes_file && bool::from_value(&node.raw_value()) == Ok(false) => {
            Some("force: false")
        }
        _ => None,
    })
}

/// Returns the source of a template, unless it is encrypted or private.
pub(super) fn template(ctx: &TaskContext<'_>, path: &Path) -> Option<Arc<str>> {
    let content = content::file_content(ctx, path);
    (content.is_plain() && offline::is_in_repository(path)).then(|| content.text())
}

/// Returns the conditions of a task and of the blocks and imports around it, on one line.
pub(super) fn conditions(ctx: &TaskContext<'_>) -> String {
    let text = |node: &Node| {
        if node.place().source.is_secret() {
            return REDACTED.to_owned();
        }
        let text = without_likely_secrets("", &without_ciphertexts(node)).to_string();
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    ctx.inherited.when.iter().map(text).collect::<Vec<_>>().join("; ")
}

/// Returns a task's arguments, loop, conditions and template, by name.
pub(super) fn task(ctx: &TaskContext<'_>, scope: &HostScope) -> BTreeMap<String, String> {
    if is_hidden(ctx, scope) {
        return BTreeMap::new();
    }
    let (action, module) = (&ctx.task.action, short_name(&ctx.task.action.module));
    let traits = modules::registry::traits(module);
    let named = action.args.iter().map(|(name, node)| (name.as_str(), node));
    let parts = named
        .filter(|(name, _)| {
            !traits.secret_arguments.contains(name) && !traits.withheld_arguments.contains(name)
        })
        .chain(action.free_form.iter().map(|node| ("arguments", node)))
        .chain(ctx.task.looped.iter().map(|task_loop| ("loop", &task_loop.items)));
    let mut text: BTreeMap<_, _> =
        parts.map(|(name, node)| (name.to_owned(), text_of(name, node))).collect();
    text.extend((!ctx.inherited.when.is_empty()).then(|| ("when".to_owned(), conditions(ctx))));
    if module == "template"
        && let Some(source) = reads::source_file(ctx, scope).and_then(|path| template(ctx, &path))
    {
        text.insert(plan::review::TEMPLATE_FIELD.to_owned(), source.to_string());
    }
    text
}

/// Records how the changed variables are defined for a host, if this is its first task in the play.
pub(super) fn record_changed_variables(ctx: &TaskContext<'_>) {
    let Some(collector) = ctx.run.mode.collector() else { return };
    if collector.changed_variables.names.is_empty() || !collector.is_first_task(ctx.host) {
        return;
    }
    let definition = |name: &String| {
        let node = match ctx.scope.lookup(name)? {
            Binding::Source(node) => node,
            // It comes from a task, an INI inventory or the command line.
            _ => {
                return Some((
                    name.clone(),
                    Setting { shown: "(set elsewhere)".into(), digest: String::new() },
                ));
            }
        };
        let mut identity = IdentityBuilder::default();
        identity.add_value(&node.raw_value());
        let is_secret = ctx.scope.is_secret(name) || is_hidden(ctx, &ctx.scope);
        let shown = if is_secret { REDACTED.to_owned() } else { text_of(name, &node) };
        Some((name.clone(), Setting { shown, digest: identity.finish().digest().to_owned() }))
    };
    let definitions = collector.changed_variables.names.iter().filter_map(definition).collect();
    collector.add_definitions(ctx.host, &ctx.batch.instance.play.path, definitions);
}
