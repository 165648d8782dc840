//! Compatibility with playbooks written for ansible-core 2.18 and earlier. If a value could only
//! fail under the new semantics, the old semantics apply with a warning. Otherwise the error
//! explains what changed. A project that selects such a version needs neither.

use crate::apply::context::TaskContext;
use crate::vars::HostScope;
use language::core_version::{self, OLDER_VERSION_HINT, is_before_2_19};
use language::diagnostic::Diagnostic;
use language::python_literal;
use language::source::SourceLocation;
use language::template::{Binding, Scope};
use language::yaml::Node;
use playbook::Loop;
use playbook::composed_templates::{
    DIFF_ON_REQUEST, DIFF_ON_REQUEST_HINT, EMPTY_IS_NULL, EMPTY_IS_NULL_HINT, STRING_NOT_CONVERTED,
    STRING_NOT_CONVERTED_HINT, is_composed, lone_variable, variables_with_diff_read,
};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

/// How many variable references are followed. The limit is needed because they may form a cycle.
const MAX_INDIRECTIONS: usize = 16;

/// Applies the old semantics to the rendered arguments of `module` if they are unusable under the
/// new semantics.
pub(super) fn convert_arguments(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &mut Map,
) {
    if is_before_2_19() {
        return;
    }
    for (name, node) in &ctx.task.action.args {
        let converted = match args.get(name.as_str()) {
            Some(value)
                if matches!(value.reveal(), Value::Null)
                    && needs_string(module, name, args)
                    && resolves_to_composed_template(node, scope) =>
            {
                let warning = Diagnostic::input(format!(
                    "`{name}` is treated as an empty string: {EMPTY_IS_NULL}"
                ));
                warn(ctx, warning.at(node.place()).hint(EMPTY_IS_NULL_HINT));
                Some(Value::str(""))
            }
            // A module would split this at the commas, leaving brackets and quotes in the items.
            Some(value)
                if value.as_str().is_some_and(is_quoted_list)
                    && takes_list(module, name)
                    && resolves_to_composed_template(node, scope) =>
            {
                convert_string_to_collection(ctx, name, value, node.place())
            }
            _ => None,
        };
        args.extend(converted.map(|value| (Value::str(name), value)));
    }
}

/// Converts a string containing a list or dictionary literal, with a warning. `name` names the
/// keyword or argument, which does not accept a string.
pub(crate) fn convert_string_to_collection(
    ctx: &TaskContext<'_>,
    name: &str,
    value: &Value,
    location: &SourceLocation,
) -> Option<Value> {
    let converted = parse_collection_literal(value, location).filter(|_| !is_before_2_19())?;
    let warning = Diagnostic::input(format!(
        "the string in `{name}` is treated as a {}: {STRING_NOT_CONVERTED}",
        converted.reveal().type_name()
    ));
    warn(ctx, warning.at(location).hint(STRING_NOT_CONVERTED_HINT));
    Some(converted)
}

/// Warns if the only item of `with_items` is a string that older versions converted to a list.
pub(crate) fn warn_about_text_item(ctx: &TaskContext<'_>, task_loop: &Loop, items: &Value) {
    if let Some([item]) = items.as_list()
        && item.as_str().is_some_and(is_quoted_list)
        && !is_before_2_19()
        && resolves_to_composed_template(&task_loop.items, &ctx.scope)
    {
        let warning = Diagnostic::input(format!(
            "the loop has one item, which is a string: {STRING_NOT_CONVERTED}"
        ));
        warn(ctx, warning.at(task_loop.items.place()).hint(STRING_NOT_CONVERTED_HINT));
    }
}

/// Warns if a task fails because of conditions on `ansible_version`, and no version is selected.
pub(crate) fn warn_about_version_check(ctx: &TaskContext<'_>, conditions: &[Node]) {
    let reads_version = |condition: &&Node| {
        let text = condition.as_str().unwrap_or_default();
        let names = ctx.run.templates.variables_read(text, condition.place(), true);
        names.is_ok_and(|names| names.read.iter().any(|(name, ..)| name == "ansible_version"))
    };
    if core_version::configured().is_none()
        && let Some(condition) = conditions.iter().find(reads_version)
    {
        let warning =
            Diagnostic::input(format!("`ansible_version` is {}", core_version::current()));
        ctx.run.compiler.loader.warn(warning.at(condition.place()).hint(
            "to select another version, set `ansible_core_version` in the `[engine]` section of `ansible.cfg`",
        ));
    }
}

fn warn(ctx: &TaskContext<'_>, warning: Diagnostic) {
    ctx.run.compiler.loader.warn(warning.hint(OLDER_VERSION_HINT));
}

/// Annotates an error from rendering `node` with the 2.19 changes that affect its variables.
pub(crate) fn add_migration_hints(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    node: &Node,
    mut error: Diagnostic,
) -> Diagnostic {
    let Some(text) = node.as_str() else { return error };
    let lacks_diff = |name| matches!(scope.lookup(name), Some(Binding::Value(result)) if result.get("changed").is_some() && result.get("diff").is_none());
    if variables_with_diff_read(text).any(lacks_diff) {
        error = error.note(DIFF_ON_REQUEST).hint(DIFF_ON_REQUEST_HINT);
    }
    let names = ctx.run.templates.variables_read(text, node.place(), false);
    let Some(names) = names.ok().filter(|_| !is_before_2_19()) else { return error };
    let note_count = error.notes.len();
    for name in
        names.read.into_iter().map(|(name, ..)| name).collect::<std::collections::BTreeSet<_>>()
    {
        let value = match scope.lookup(&name) {
            Some(Binding::Source(source)) if resolves_to_composed_template(&source, scope) => {
                ctx.run.templates.render_value(&source, &scope.template_scope())
            }
            // `set_fact` has rendered it already.
            Some(Binding::Value(value)) if value.as_str().is_some_and(is_quoted_list) => Ok(value),
            _ => continue,
        };
        error = match value {
            Ok(Value::Null) => {
                error.note(format!("`{name}` is null: {EMPTY_IS_NULL}")).hint(EMPTY_IS_NULL_HINT)
            }
            Ok(value) if parse_collection_literal(&value, node.place()).is_some() => error
                .note(format!("`{name}` is a string: {STRING_NOT_CONVERTED}"))
                .hint(STRING_NOT_CONVERTED_HINT),
            _ => error,
        };
    }
    if error.notes.len() > note_count { error.hint(OLDER_VERSION_HINT) } else { error }
}

/// Parses a string as a Python list or dictionary literal. Templates in it are not evaluated, and a
/// secret stays secret.
fn parse_collection_literal(value: &Value, location: &SourceLocation) -> Option<Value> {
    let text = value.as_str().filter(|text| text.starts_with(['[', '{']))?;
    let parsed = python_literal::parse_or_string(text.trim_end(), location).raw_value();
    let is_collection = parsed.as_list().is_some() || parsed.as_map().is_some();
    is_collection.then(|| if value.has_secret() { parsed.into_secret() } else { parsed })
}

/// Returns true if the task fails when this argument is null.
fn needs_string(module: &str, argument: &str, args: &Map) -> bool {
    match (module, argument) {
        ("copy", "content") => !args.get("src").is_some_and(Value::truthy),
        ("lineinfile", "line" | "value") => {
            args.get("state").and_then(Value::as_str) != Some("absent")
        }
        _ => false,
    }
}

/// Returns true if the module declares this argument as a list.
fn takes_list(module: &str, name: &str) -> bool {
    let declared =
        modules::registry::find(module).map(|module| (module.arguments)()).unwrap_or_default();
    declared.iter().any(|argument| {
        (argument.name == name || argument.aliases.contains(&name))
            && [Vec::<String>::KIND, Vec::<Value>::KIND].contains(&argument.kind)
    })
}

/// Returns true for `[]` and `['a', …]`, but not for a pattern like `[0-9]`.
fn is_quoted_list(text: &str) -> bool {
    text.strip_prefix('[').is_some_and(|rest| rest.trim_start().starts_with(['\'', '"', ']']))
}

/// Returns true if the node is a composed template (more than a single `{{ … }}` expression), or
/// names a variable that is one. Only these get the old semantics: a variable that is simply null
/// must not empty a file.
fn resolves_to_composed_template(node: &Node, scope: &HostScope) -> bool {
    let definition = |node: &Node| match scope.lookup(lone_variable(node.as_str()?)?)? {
        Binding::Source(node) => Some(node),
        _ => None,
    };
    std::iter::successors(Some(node.clone()), definition)
        .take(MAX_INDIRECTIONS)
        .any(|node| node.as_str().is_some_and(is_composed))
}
