//! Declares the roles, files and tasks that could not be loaded.

use super::attributes::RenderedArgument;
use super::written;
use crate::apply::context::TaskContext;
use crate::declarations::Declaration;
use crate::vars::HostScope;
use language::confinement::{self, Identity, IdentityBuilder};
use language::locks::read;
use language::offline::{self, Cause, CauseKind, FileUse};
use language::template::{Binding, Scope};
use plan::review::MISSING_ROLE_KIND;
use protocol::change::Action;
use protocol::model::text::Text;
use protocol::value::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Returns the declaration of content that was not loaded. Its attributes are the variables that are
/// evidently meant for that content, so that a diff shows how they change.
pub(super) fn declare(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    cause: &Cause,
    identity: &Identity,
) -> Declaration {
    let kind = if cause.kind == CauseKind::Role { MISSING_ROLE_KIND } else { "tasks from" };
    let mut declaration =
        Declaration::opaque(kind, cause.name.clone(), identity, &format!("depends on {cause}"));
    if cause.kind == CauseKind::Role {
        declaration.action = Action::Create;
    }
    declaration.key = format!("{kind} {}", cause.name);
    declaration.unknown_inputs.extend(cause.record().causes().clone());
    if !confinement::is_active() {
        return declaration;
    }
    doubt_variable_files(ctx, scope, cause);
    declaration.role_context = (cause.kind == CauseKind::Role).then(|| context_digest(ctx, scope));
    let context = ctx.inherited;
    let passed = context
        .params
        .iter()
        .chain(&context.vars)
        .map(|vars| &**vars)
        .chain(context.role.iter().map(|role| &role.params));
    let mut names: BTreeSet<String> = passed.flatten().map(|(name, _)| name.clone()).collect();
    names.extend(context.locals.get("ansible_loop_var").map(ToString::to_string));
    let mut prefixed = scope.names();
    let prefix = cause.role_prefix().unwrap_or_default();
    prefixed.retain(|name| {
        name.starts_with(&prefix) && cause.is_role_of(name) && !names.contains(name)
    });
    names.extend(prefixed.iter().cloned());
    // The project may have such a name for its own use. The report then lists it as a changed variable.
    let is_projects_own = |name: &String| {
        ctx.run
            .mode
            .collector()
            .is_some_and(|collector| collector.changed_variables.with_readers.contains(name))
            && prefixed.contains(name)
    };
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
        collect_files(&value, &ctx.batch.instance.dir, &prefix, &mut files);
        if is_projects_own(&name) && !written::is_hidden(ctx, scope) {
            continue;
        }
        let mut attribute = RenderedArgument::new(&name, value);
        let displayed = attribute.displayed_value();
        let public = written::without_likely_secrets(&name, &displayed);
        if scope.hidden || scope.is_secret(&name) {
            attribute.hide();
        } else if public != displayed {
            let text = public
                .as_str()
                .map_or_else(|| super::attributes::readable_yaml(&public), str::to_owned);
            attribute.display_text = Some(Text::literal(text).into());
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
        // The role may treat a file as a secret. A template gets its secrets from variables.
        let is_template = file.extension().is_some_and(|extension| extension == "j2")
            || file.iter().any(|name| name == "templates");
        if let Some(attribute) = declaration.attributes.last_mut() {
            attribute.is_withheld = hides_diff || !is_template || !offline::is_in_repository(file);
        }
    }
    declaration.attributes.sort_by(|left, right| left.name.cmp(&right.name));
    declaration
}

/// Adds the project's files that a value names by their path from the playbook's directory, or as
/// `NAME` for `templates/NAME.j2` or `templates/ROLE/NAME.j2`.
fn collect_files(value: &Value, directory: &Path, role: &str, files: &mut BTreeSet<PathBuf>) {
    match value {
        Value::Str(name) if !name.is_empty() && !name.contains('\n') => {
            let template = format!("{}.j2", name.trim_end_matches(".j2"));
            let templates =
                [role, ""].map(|inner| directory.join("templates").join(inner).join(&template));
            let paths =
                name.contains('/').then(|| directory.join(&**name)).into_iter().chain(templates);
            files.extend(
                paths
                    .map(offline::relocate)
                    .find(|path| path.is_file() && confinement::may_read(path)),
            );
        }
        Value::List(items) => {
            items.iter().for_each(|item| collect_files(item, directory, role, files))
        }
        Value::Map(entries) => {
            entries.values().for_each(|item| collect_files(item, directory, role, files))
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

/// Returns a digest of what playbooks and tasks contribute to a role's input: its keywords, the values
/// that tasks have set, and the file that each other variable comes from.
fn context_digest(ctx: &TaskContext<'_>, scope: &HostScope) -> String {
    let mut builder = IdentityBuilder::default();
    for (name, nodes) in BTreeMap::from_iter(&ctx.inherited.others) {
        builder.add_text(name);
        nodes.iter().for_each(|node| builder.add_value(&node.raw_value()));
    }
    for name in scope.names().iter().filter(|name| !crate::vars::MAGIC.contains(&name.as_str())) {
        builder.add_text(name);
        match scope.lookup(name) {
            Some(Binding::Value(value)) => builder.add_value(&value),
            Some(Binding::Source(node)) => {
                let file = node.place().source.path();
                builder.add_text(&file.to_string_lossy());
                if file == ctx.task.path || file == ctx.batch.instance.play.path {
                    builder.add_value(&node.raw_value());
                }
            }
            _ => {}
        }
    }
    builder.finish().digest().to_owned()
}

/// Returns true if the play has a role that is missing, and so may have any handler.
pub(super) fn has_missing_role(ctx: &TaskContext<'_>) -> bool {
    read(&ctx.batch.instance.used).iter().any(|used| used.instance.role.is_substitute())
}
