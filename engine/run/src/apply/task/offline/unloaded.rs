//! Declares the roles, files and tasks that could not be loaded.

use super::attributes::RenderedArgument;
use crate::apply::context::TaskContext;
use crate::apply::run::redaction::SECRET_NAME_PARTS;
use crate::declarations::Declaration;
use crate::vars::HostScope;
use language::confinement::{self, Identity};
use language::locks::read;
use language::template::{Binding, Scope};
use language::unstable::offline::{self, Cause, CauseKind, FileUse};
use protocol::value::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Returns the declaration of content that was not loaded. Its attributes are the variables that are
/// evidently meant for that content, so that a diff shows how they change.
pub(super) fn declare(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    cause: &Cause,
    identity: &Identity,
) -> Declaration {
    let kind = if cause.kind == CauseKind::Role { "role" } else { "tasks from" };
    let mut declaration =
        Declaration::opaque(kind, cause.name.clone(), identity, &format!("depends on {cause}"));
    declaration.key = format!("{kind} {}", cause.name);
    declaration.unknown_inputs.extend(cause.record().causes().clone());
    if !confinement::is_active() {
        return declaration;
    }
    doubt_variable_files(ctx, scope, cause);
    let context = ctx.inherited;
    let passed = context
        .params
        .iter()
        .chain(&context.vars)
        .map(|vars| &**vars)
        .chain(context.role.iter().map(|role| &role.params));
    let mut names: BTreeSet<String> = passed.flatten().map(|(name, _)| name.clone()).collect();
    names.extend(context.locals.get("ansible_loop_var").map(ToString::to_string));
    names.extend(scope.names().into_iter().filter(|name| cause.is_role_of(name)));
    let mut files = BTreeSet::new();
    for name in names {
        let value = match scope.lookup(&name) {
            Some(Binding::Value(value)) => value,
            Some(Binding::Source(node)) => {
                ctx.run.templates.render_value(&node, &scope.template_scope()).unwrap_or_else(
                    |_| super::unknown_input(&format!("`{name}`"), &node.raw_value().to_string()),
                )
            }
            _ => continue,
        };
        collect_files(&value, &ctx.batch.instance.dir, &mut files);
        // The role's own `no_log` is unknown.
        let text = format!("{name} {}", value.redacted()).to_lowercase();
        let mut attribute = RenderedArgument::new(&name, value);
        if scope.hidden
            || scope.is_secret(&name)
            || SECRET_NAME_PARTS.iter().any(|part| text.contains(part))
        {
            attribute.hide();
        }
        attribute.add_to(&mut declaration);
    }
    let hides_diff = ctx.evaluate_diff(scope) == Some(false);
    declaration.attributes.iter_mut().for_each(|attribute| attribute.is_withheld = hides_diff);
    for file in files.iter().filter(|_| !scope.hidden) {
        offline::record_file(file, FileUse::Partial(cause.clone()));
        let name = Cause::of_file(cause.kind, file).name;
        RenderedArgument { name, ..super::content::file_content(ctx, file) }
            .add_to(&mut declaration);
        // What the role makes of the file is unknown, so a diff shows only that it has changed.
        declaration
            .attributes
            .last_mut()
            .into_iter()
            .for_each(|attribute| attribute.is_withheld = true);
    }
    declaration.attributes.sort_by(|left, right| left.name.cmp(&right.name));
    declaration
}

/// Adds the project's files that a value names by their path from the playbook's directory.
fn collect_files(value: &Value, directory: &Path, files: &mut BTreeSet<PathBuf>) {
    match value {
        Value::Str(name) if name.contains('/') => {
            let path = offline::relocate(directory.join(&**name));
            if path.is_file() && confinement::may_read(&path) {
                files.insert(path);
            }
        }
        Value::List(items) => items.iter().for_each(|item| collect_files(item, directory, files)),
        Value::Map(entries) => {
            entries.values().for_each(|item| collect_files(item, directory, files))
        }
        _ => {}
    }
}

/// Records that tasks which are not evaluated may read any variable of this scope.
pub(super) fn doubt_variable_files(ctx: &TaskContext<'_>, scope: &HostScope, cause: &Cause) {
    let mut files = BTreeSet::from([ctx.task.path.clone()]);
    for name in scope.names().iter().filter(|name| !crate::vars::MAGIC.contains(&name.as_str())) {
        if let Some(Binding::Source(node)) = scope.lookup(name)
            && !files.contains(node.place().source.path())
        {
            files.insert(node.place().source.path().to_owned());
        }
    }
    files.iter().for_each(|file| offline::record_file(file, FileUse::Partial(cause.clone())));
}

/// Returns true if the play has a role that is missing, and so may have any handler.
pub(super) fn has_missing_role(ctx: &TaskContext<'_>) -> bool {
    read(&ctx.batch.instance.used).iter().any(|used| used.instance.role.is_substitute())
}
