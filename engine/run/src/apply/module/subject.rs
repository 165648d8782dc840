//! What a task acts on: a path, a name or a command line. A plan shows this for a task that is
//! known only after apply, and the apply allows the task only for the same subject.

use crate::apply::context::TaskContext;
use crate::apply::outcome::action_result::ActionResult;
use crate::vars::HostScope;
use language::unstable::url_passwords;
use language::yaml::Node;
use plan::event::Status;
use playbook::controller_actions::{self, Trait};
use protocol::change::{Action, Change};
use protocol::value::{Map, UNKNOWN_PLACEHOLDER, Value};

/// The arguments that may name the subject, in order of preference.
const SUBJECT_ARGUMENTS: [&str; 9] =
    ["path", "dest", "name", "pkg", "url", "src", "_raw_params", "cmd", "argv"];

/// Returns only the argument that names the task's subject: the path, name or command line that it
/// acts on.
pub(crate) fn only_subject_argument(args: &Map) -> Map {
    SUBJECT_ARGUMENTS
        .iter()
        .find_map(|name| args.get_key_value(*name))
        .map(|(name, value)| (name.clone(), value.clone()))
        .into_iter()
        .collect()
}

/// Returns the subject of a task with these arguments, with placeholders for its unknown and secret
/// parts. It is empty if no argument names one.
pub(crate) fn of(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) -> String {
    let Some((name, value)) =
        SUBJECT_ARGUMENTS.iter().find_map(|name| Some((*name, args.get(*name)?)))
    else {
        return String::new();
    };
    if value.first_unknown().is_none() {
        return url_passwords::redact(&value.redacted().to_string()).into_owned();
    }
    let partly_known = unrendered_argument(ctx, name)
        .and_then(|node| ctx.run.templates.render_partial(node, &scope.template_scope()));
    partly_known.unwrap_or_else(|| UNKNOWN_PLACEHOLDER.to_owned())
}

/// Renders only the argument that names the subject, for a task whose other arguments cannot be
/// rendered.
pub(crate) fn render_subject_argument(ctx: &TaskContext<'_>, scope: &HostScope) -> Map {
    let Some((name, node)) =
        SUBJECT_ARGUMENTS.iter().find_map(|name| Some((*name, unrendered_argument(ctx, name)?)))
    else {
        return Map::default();
    };
    // Whatever is undefined now may be defined if the task runs.
    let value = ctx
        .run
        .templates
        .render_value(node, &scope.template_scope())
        .unwrap_or_else(|_| Value::unknown(name));
    Map::from_iter([(name.into(), value)])
}

/// Returns an argument as it is written in the playbook.
pub(super) fn unrendered_argument<'a>(ctx: &'a TaskContext<'_>, name: &str) -> Option<&'a Node> {
    let action = &ctx.task.action;
    let free_form = action.free_form.as_ref().filter(|_| name == "_raw_params");
    free_form.or_else(|| action.args.iter().find(|(key, _)| key == name).map(|(_, node)| node))
}

/// Returns the change that a plan shows for a task whose real changes cannot be predicted. It names
/// only the subject (a path, name or command line).
pub(crate) fn placeholder_change(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
) -> Change {
    let change = Change::new(Action::Run, module, of(ctx, scope, args));
    // With a path, only `file` removes its subject. Other modules remove a part of that file.
    let removes_subject =
        module == "file" || ["name", "pkg"].iter().any(|name| args.contains_key(*name));
    let state = unrendered_argument(ctx, "state")
        .filter(|_| removes_subject)
        .and_then(|node| ctx.run.templates.render_value(node, &scope.template_scope()).ok());
    if state.is_some_and(|state| state.as_str() == Some("absent")) {
        change.field("state", Value::Null, "absent")
    } else {
        change
    }
}

/// Returns true if tasks that use this module may change a host.
pub(crate) fn module_may_change_host(module: &str) -> bool {
    !modules::registry::is_read_only(module)
        && !controller_actions::has_trait(module, Trait::ChangesNoHost)
}

/// Adds the task's subject (the path, name or command line that it acts on) to the changes of a
/// result that is known only after apply.
pub(crate) fn add_if_unknown(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
    mut result: ActionResult,
) -> ActionResult {
    if result.status == Status::Unknown && module_may_change_host(module) {
        let subject = placeholder_change(ctx, scope, module, args);
        // The subject replaces an action plugin's name, and a command line that differs only in
        // quoting.
        result.changes.retain(|change| {
            change.kind != "action" && (change.kind != "command" || subject.name.is_empty())
        });
        if !result.changes.iter().any(|change| url_passwords::redact(&change.name) == subject.name)
        {
            result.changes.push(subject);
        }
    }
    result
}
