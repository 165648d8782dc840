//! The entry that a plan shows for a task whose changes it cannot predict: the module, its subject
//! and its other arguments.

use super::http;
use super::shown_arguments::ShownArguments;
use super::subject::{self, only_subject_argument, unrendered_argument};
use crate::apply::context::{TaskContext, calls};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::no_log::is_public_argument;
use crate::apply::run::argument_roles::CONTENT_ARGUMENTS;
use crate::apply::run::redaction::Redactor;
use crate::apply::run::secret_arguments::has_secret_key;
use crate::vars::HostScope;
use plan::event::Status;
use playbook::{SECRET_NAME_PARTS, controller_actions};
use protocol::change::{Action, Change, Field, PartialContent};
use protocol::kind::Kind;
use protocol::model::format1::read_text;
use protocol::model::text::{NOT_SHOWN, Text};
use protocol::url_passwords;
use protocol::value::{Map, Value, private_keys};

/// The text arguments that are shown for an external module whose `no_log` options are not known. Any
/// other may be secret.
const PUBLIC_ARGUMENTS: [&str; 9] =
    ["state", "name", "path", "dest", "dn", "user", "owner", "group", "mode"];

/// Adds the placeholder to a result that is known only after apply.
pub(crate) fn add_if_unknown(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
    mut result: ActionResult,
) -> ActionResult {
    if result.status != Status::Unknown {
        return result;
    }
    let placeholder = change(ctx, scope, module, args);
    // The placeholder replaces an action plugin's name, and a command line that differs only in
    // quoting.
    result.changes.retain(|change| match change.resource_kind() {
        Kind::Action => false,
        Kind::Command => placeholder.name.is_empty(),
        _ => true,
    });
    // A restart says nothing about the unit's file.
    let describes_task = |change: &Change| {
        url_passwords::redact(&change.name) == placeholder.name && module != "systemd_unit"
    };
    if !result.changes.iter().any(describes_task) {
        result.changes.push(placeholder);
    }
    result
}

/// Returns the placeholder for a call with these arguments, and holds the current call to the text
/// that it shows.
pub(crate) fn change(ctx: &TaskContext<'_>, scope: &HostScope, module: &str, args: &Map) -> Change {
    calls::show_arguments();
    super::sources::record(ctx, scope, module, args);
    let is_request = modules::registry::traits(module).sends_http_request;
    let without_tokens = |text: String| {
        let redacted = if is_request { http::redact_tokens(&text) } else { return text };
        if redacted != text {
            calls::update(plan::calls::Call::mark_secret);
        }
        redacted
    };
    // Returns the known text of an unknown argument, unless it must not be stored.
    let known_text = |name: &str, value: &Value| {
        let node = unrendered_argument(ctx, name).filter(|_| {
            matches!(value, Value::Unknown(_)) && !scope.hidden && !has_secret_name(name)
        })?;
        let rendered = ctx.run.templates.render_with_gaps(node, &scope.template_scope())?;
        let unredacted = rendered.to_string();
        if ctx.run.host_secrets.has_registered(ctx.host, &unredacted) {
            return None;
        }
        let text = without_tokens(url_passwords::redact(&unredacted).into_owned());
        // Redaction marks its gaps only in the text form.
        let pattern = if text == unredacted { rendered } else { read_text(&text) };
        let is_useful = pattern.literals().any(|literal| !literal.is_empty())
            && pattern.has_gaps()
            && !private_keys::is_in(&text);
        is_useful.then(|| {
            calls::update(|call| call.set_text(name, pattern));
            text
        })
    };
    let subject_argument = only_subject_argument(args);
    let subject = command_line(&subject_argument).unwrap_or_else(|| subject::of(ctx, scope, args));
    let subject = if is_request { http::label(args, &without_tokens(subject)) } else { subject };
    let mut change = Change::new(Action::Run, module, subject);
    let is_external = !is_built_in(module) && !scope.hidden;
    let external = is_external.then(|| ShownArguments::of_external(ctx, scope, args)).flatten();
    let request = is_request.then(|| ShownArguments::of_request(args));
    if let Some(item) = external.iter().chain(&request).find_map(|rule| rule.item(ctx, scope)) {
        change = with_item(change, args, item);
    }
    for (name, value) in args {
        let name = name.to_string();
        let mut field =
            Field { name: name.clone(), before: Value::Null, after: Value::Null, partial: None };
        if subject_argument.contains_key(name.as_str()) {
            known_text(&name, value);
            continue;
        } else if name == "state" && value.as_str() == Some("absent") {
            // Rules take this state for a removal.
            if !removes_subject(module, args) {
                field.name = "entry".into();
            }
            field.after = "absent".into();
        } else if name.starts_with('_')
            || is_request && name == "method" && value.first_unknown().is_none()
            || scope.hidden && !is_public_argument(module, &name, value)
        {
            continue;
        } else if let Some(rule) = &external
            && ctx.evaluate_diff(scope) != Some(false)
        {
            field.after = shown_mode(&name, rule.entry(args, &name, value));
        } else if is_withheld(ctx, scope, module, args, &name, value) {
            field.after = NOT_SHOWN.into();
        } else if let Some(text) = known_text(&name, value) {
            (field.after, field.partial) = (text.into(), Some(PartialContent::Gaps));
        } else if let (Value::Str(url), "url") = (value, name.as_str()) {
            field.after = without_tokens(url.to_string()).into();
        } else {
            field.after = shown_value(&name, value);
        }
        change.fields.push(field);
    }
    redactor(ctx, args).redact_change(&mut change);
    change
}

/// Returns true if a call removes what it names. With a path, only `file` does.
fn removes_subject(module: &str, args: &Map) -> bool {
    args.get("state").and_then(Value::as_str) == Some("absent")
        && (module == "file" || ["name", "pkg"].iter().any(|name| args.contains_key(*name)))
}

/// Returns the removals that a call's arguments ask for, under the module's name.
pub(crate) fn removals(ctx: &TaskContext<'_>, module: &str, args: &Map) -> Vec<Change> {
    if !removes_subject(module, args) {
        return Vec::new();
    }
    let (subject, redactor) = (only_subject_argument(args), redactor(ctx, args));
    let removal = |name: &Value| {
        let name = name.redacted().to_string();
        let mut change = Change::new(Action::Delete, module, url_passwords::redact(&name));
        redactor.redact_change(&mut change);
        change
    };
    // The items of a secret list are not marked as secret themselves.
    let names = subject.values().flat_map(|value| {
        value.as_list().filter(|_| !value.has_secret()).unwrap_or(std::slice::from_ref(value))
    });
    names.map(removal).collect()
}

/// Returns the arguments that a plan shows for a call of a module that is not built in.
pub(super) fn public_arguments(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) -> Vec<Field> {
    if scope.hidden {
        return Vec::new();
    }
    let mut change = Change::new(Action::Run, Kind::Module, "");
    let rule = ShownArguments::of_external(ctx, scope, args);
    let rule = rule.filter(|_| ctx.evaluate_diff(scope) != Some(false));
    if let Some(item) = rule.as_ref().and_then(|rule| rule.item(ctx, scope)) {
        change = with_item(change, args, item);
    }
    for (name, value) in args.iter().filter(|(_, value)| !matches!(value, Value::Null)) {
        let name = name.to_string();
        let shown = match &rule {
            _ if name.starts_with('_') => continue,
            Some(rule) => shown_mode(&name, rule.entry(args, &name, value)),
            None if PUBLIC_ARGUMENTS.contains(&name.as_str()) => shown_value(&name, value),
            None => continue,
        };
        change = change.field(&name, Value::Null, shown);
    }
    redactor(ctx, args).redact_change(&mut change);
    change.fields
}

fn redactor(ctx: &TaskContext<'_>, args: &Map) -> Redactor {
    Redactor::for_task(args, &[], ctx.run.templates.vault())
        .with_known(ctx.run.host_secrets.registered_for(ctx.host))
}

/// Adds the loop item to a call's change, unless its arguments show all of it.
fn with_item(change: Change, args: &Map, item: Value) -> Change {
    let is_argument = |part: &Value| {
        part.as_str() == Some(NOT_SHOWN)
            || change.name.split(['/', '=', '&', '?']).any(|word| word == part.to_string())
            || args.iter().any(|(name, value)| {
                value.to_string() == part.to_string() && name.as_str() != Some("body")
            })
    };
    let is_shown =
        item.as_map().map_or_else(|| is_argument(&item), |it| it.values().all(is_argument));
    if is_shown || args.contains_key("item") {
        change
    } else {
        change.field("item", Value::Null, plan::unreported::describe_value(&item))
    }
}

fn shown_value(name: &str, value: &Value) -> Value {
    shown_mode(name, without_secret_entries(value))
}

fn shown_mode(name: &str, value: Value) -> Value {
    match (value, name) {
        // YAML has read `0400` as a number.
        (Value::Int(bits), "mode" | "directory_mode") => format!("{bits:04o}").into(),
        (value, _) => value,
    }
}

fn is_built_in(module: &str) -> bool {
    modules::registry::find(module).is_some() || controller_actions::find(module).is_some()
}

/// Returns `argv` as a command line, unless a word is unknown or secret.
fn command_line(args: &Map) -> Option<String> {
    let argv =
        args.get("argv").filter(|argv| argv.first_unknown().is_none() && !argv.has_secret())?;
    let words = argv.as_list()?.iter().map(ToString::to_string);
    // Escaped quotes could keep the redactors from recognising a secret.
    words
        .clone()
        .all(|word| !word.contains('\''))
        .then(|| url_passwords::redact(&host::Command::new(words).command_line()).into_owned())
}

fn has_secret_name(name: &str) -> bool {
    SECRET_NAME_PARTS.iter().any(|part| name.contains(part))
}

/// Returns true if an argument may hold something that the task's real changes would not show.
fn is_withheld(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
    name: &str,
    value: &Value,
) -> bool {
    if PUBLIC_ARGUMENTS.contains(&name) || matches!(value, Value::Null | Value::Bool(_)) {
        return false;
    }
    let traits = modules::registry::traits(module);
    let is_private_content = (CONTENT_ARGUMENTS.contains(&name)
        || traits.file_content_arguments.contains(&name))
        && has_private_mode(args);
    let is_withheld = match ctx.evaluate_diff(scope) {
        Some(shows_content) => !shows_content,
        None => is_private_content,
    };
    let is_withheld = is_withheld
        || !is_built_in(module)
        || calls::is_original()
        || traits.withheld_arguments.contains(&name);
    if is_withheld {
        calls::update(plan::calls::Call::mark_secret);
    }
    is_withheld
}

fn has_private_mode(args: &Map) -> bool {
    let is_world_readable = |mode: &Value| match mode.reveal() {
        Value::Int(bits) => bits & 0o4 != 0,
        mode => u32::from_str_radix(&mode.to_string(), 8).is_ok_and(|bits| bits & 0o4 != 0),
    };
    args.get("mode").is_some_and(|mode| !is_world_readable(mode))
}

/// Returns true if a plan may show all known parts of a task's content. Otherwise it must not store
/// their lengths and fingerprints, from which short parts can be guessed.
pub(super) fn is_public_content(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
    content: &Text,
) -> bool {
    let text = content.to_string();
    ctx.evaluate_diff(scope).unwrap_or_else(|| !has_private_mode(args))
        && !ctx.run.host_secrets.has_registered(ctx.host, &text)
        && url_passwords::redact(&text) == text
        && !private_keys::is_in(&text)
}

/// Returns a value without the dictionary entries that look like credentials.
fn without_secret_entries(value: &Value) -> Value {
    let entry = |(key, value): (&Value, &Value)| {
        if !has_secret_key(&key.to_string()) {
            return (key.clone(), without_secret_entries(value));
        }
        calls::update(plan::calls::Call::mark_secret);
        (key.clone(), NOT_SHOWN.into())
    };
    match value {
        Value::Map(map) => map.iter().map(entry).collect::<Map>().into(),
        Value::List(items) => Value::list(items.iter().map(without_secret_entries)),
        other => other.clone(),
    }
}
