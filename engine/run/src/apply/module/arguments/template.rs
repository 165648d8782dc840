//! Renders template files on the controller.

use super::source_file::{FileMetadata, find_source_file};
use super::string_argument;
use crate::apply::context::TaskContext;
use crate::apply::run::redaction::Redactor;
use crate::explain::Input;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Result};
use language::template::Scope;
use protocol::arguments::FromValue;
use protocol::model::text::Text;
use protocol::value::{Map, Value};
use std::path::Path;

/// Returns the scope for the template `source`, found at `path`, with the variables that only
/// template files have.
fn template_scope(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    source: &str,
    path: &Path,
    args: &Map,
) -> Result<HostScope> {
    let mut locals = Map::default();
    let absolute_path =
        std::path::absolute(path).unwrap_or_else(|_| path.to_owned()).display().to_string();
    for (name, value) in [
        ("template_path", absolute_path.clone()),
        ("template_fullpath", absolute_path),
        ("template_destpath", string_argument(args, "dest")),
    ] {
        locals.insert(name.into(), value.into());
    }
    if let Some(dest) = args.get("dest").filter(|dest| dest.first_unknown().is_some()) {
        locals.insert("template_destpath".into(), dest.clone());
    }
    if language::template::Scope::lookup(&**scope, "ansible_managed").is_none() {
        locals.insert(
            "ansible_managed".into(),
            language::template::ansible_managed(source, path).into(),
        );
    }
    let metadata = FileMetadata::of(path)?;
    locals.insert("template_uid".into(), language::template::user_name(metadata.uid).into());
    locals.insert("template_mtime".into(), metadata.mtime.into());
    locals.insert(
        "template_host".into(),
        rustix::system::uname().nodename().to_string_lossy().into_owned().into(),
    );
    let now = std::time::SystemTime::now()
        .duration_since(std::time::UNIX_EPOCH)
        .ok()
        .filter(|_| !language::template::are_volatile_values_constant())
        .map_or(0, |d| d.as_secs());
    let now =
        if ctx.run.mode.predicts_apply() { Value::unknown("the current time") } else { now.into() };
    locals.insert("template_run_date".into(), now);
    Ok(scope.with_locals(locals))
}

/// Returns the file of a `template` task as an input for `engine explain`, and the scope in which it
/// is rendered.
pub(crate) fn template_input(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
) -> Result<(Input, HostScope)> {
    let source = string_argument(&args, "src");
    let path = find_source_file(ctx, scope, "templates", &source)?;
    let file = ctx.run.templates.vault().read_source(&path)?;
    let scope = template_scope(ctx, scope, &source, &path, &args)?;
    Ok((Input::File(file, take_template_options(ctx, &mut args)?), scope))
}

/// Renders the template `source`, found at `path`, and removes the Jinja options from `args`.
/// Returns the result and, if it is unknown or secret but may be shown in part, a version with
/// placeholders and redactions.
pub(crate) fn render_template_file(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    source: &str,
    path: &Path,
    args: &mut Map,
) -> Result<(Value, Option<Text>)> {
    let text = ctx.run.templates.vault().read_source(path)?;
    let scope = template_scope(ctx, scope, source, path, args)?;
    if text.text().contains("template_run_date") {
        scope.record_volatile_use();
    }
    let options = take_template_options(ctx, args)?;
    let rendered = ctx.run.templates.render_file(&text, &options, &scope.template_scope())?;
    if !scope.hidden && rendered.has_secret() {
        ctx.run.host_secrets.remember_values(
            ctx.host,
            &Redactor::for_secret_parts([&rendered], ctx.run.templates.vault()),
        );
    }
    let is_unknown = rendered.first_unknown().is_some();
    let may_render_partially = (is_unknown && !ctx.run.mode.is_apply() || rendered.has_secret())
        && !scope.hidden
        && !text.is_secret();
    let partial_text = if may_render_partially {
        ctx.run.templates.render_file_with_gaps(&text, &options, &scope.template_scope())
    } else {
        None
    };
    Ok((
        if text.is_secret() && !is_unknown { rendered.into_secret() } else { rendered },
        partial_text,
    ))
}

/// Removes the Jinja options from the arguments of `template` and returns them.
fn take_template_options(
    ctx: &TaskContext<'_>,
    args: &mut Map,
) -> Result<Vec<(&'static str, String)>> {
    let mut options = Vec::new();
    for name in ["trim_blocks", "lstrip_blocks"] {
        if let Some(value) = args.shift_remove(name) {
            let flag = bool::from_value(&value).map_err(|reason| {
                Diagnostic::input(format!("`{name}` {reason}")).at(&ctx.task.action.place)
            })?;
            options.push((name, flag.to_string()));
        }
    }
    let strings = [
        "block_start_string",
        "block_end_string",
        "variable_start_string",
        "variable_end_string",
        "comment_start_string",
        "comment_end_string",
        "newline_sequence",
    ];
    for name in strings {
        if let Some(value) = args.shift_remove(name) {
            options.push((name, value.reveal().to_string()));
        }
    }
    Ok(options)
}

/// Makes the project's files that a template names in quotes inputs of the plan. A section with an unknown
/// condition is not rendered, so its includes and lookups would otherwise be missed.
pub(super) fn read_named_files(ctx: &TaskContext<'_>, scope: &HostScope, source: &str) {
    let Ok(template) = super::source_file::find_source_file(ctx, scope, "templates", source) else {
        return;
    };
    let mut roots = [scope.search_path("templates"), scope.search_path("files")].concat();
    roots.extend(template.parent().map(Path::to_owned));
    let (mut seen, mut pending) =
        (std::collections::HashSet::from([template.clone()]), vec![template]);
    while let Some(path) = pending.pop() {
        // The apply reports a file that it needs and cannot read.
        let Ok(bytes) = language::files::inputs::read(&path) else { continue };
        let text = String::from_utf8_lossy(&bytes);
        let tags = text.split('{').skip(1).filter(|tag| tag.starts_with('%') || tag.contains("}}"));
        let quoted = tags.flat_map(|tag| tag.split(['\'', '"']).skip(1).step_by(2));
        for name in quoted.filter(|name| !name.starts_with('/')) {
            let files = roots.iter().map(|root| root.join(name)).filter(|file| file.is_file());
            pending.extend(files.filter(|file| seen.insert(file.clone())));
        }
    }
}
