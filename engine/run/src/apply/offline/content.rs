//! The content that the tasks of an offline run take from the project's files.

use super::attributes::{MAX_SHOWN_BYTES, RenderedArgument};
use super::{unknown_input, variables};
use crate::apply::context::TaskContext;
use crate::apply::module::arguments::source_file::find_source_file;
use crate::apply::module::arguments::template::render_template_file;
use crate::declarations::FileContent;
use crate::vars::HostScope;
use language::confinement::{self, Identity, IdentityBuilder};
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::{file_read_error, inputs, planned};
use language::locks::lock;
use language::offline::{self, Cause, CauseKind};
use language::template::Scope;
use protocol::arguments::FromValue;
use protocol::model::text::{Gap, Text};
use protocol::value::{Map, Value};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A file that is not UTF-8 counts as text if at most this share of its bytes is not ASCII.
const MAX_NON_ASCII_PERCENT: usize = 10;
/// The depth at which a directory is assumed to contain itself through a symbolic link.
const MAX_DEPTH: usize = 32;

/// Finds the file that `source` names. `kind` is `files` or `templates`. If there is none to read,
/// returns the unknown value that stands for its content, and sets `error` if the task would fail.
pub(super) fn locate(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    kind: &str,
    source: &Value,
    error: &mut Option<Box<Diagnostic>>,
) -> std::result::Result<PathBuf, Value> {
    if source.first_unknown().is_some() {
        let name = partial_source_name(ctx, scope);
        let pattern = name.map(|name| name.to_string().replace(Gap::Unknown.placeholder(), "*"));
        // The arguments of a script follow its name.
        let pattern = pattern
            .as_deref()
            .and_then(|pattern| pattern.split(' ').next())
            .filter(|pattern| pattern.contains('*'));
        let mut builder = IdentityBuilder::default();
        builder.add_value(source);
        builder.add_identity(&ctx.run.templates.identify_matches(
            kind,
            pattern.unwrap_or("*"),
            &scope.template_scope(),
        ));
        return Err(Value::unknown(builder.finish().label()));
    }
    let name = source.reveal().to_string();
    find_source_file(ctx, scope, kind, &name).map_err(|problem| {
        if problem.kind == Kind::Unknown {
            return Value::unknown(&problem.summary);
        }
        error.get_or_insert(problem);
        unknown_input("a missing file", &name)
    })
}

/// Renders the name of the task's source file, with gaps for its unknown parts.
fn partial_source_name(ctx: &TaskContext<'_>, scope: &HostScope) -> Option<Text> {
    let action = &ctx.task.action;
    let named = action.args.iter().find(|(name, _)| name == "src").map(|(_, node)| node);
    ctx.run
        .templates
        .render_with_gaps(named.or(action.free_form.as_ref())?, &scope.template_scope())
}

/// Returns the changed files that the task's partly unknown `src` may name, each as an argument with
/// its path and content. `kind` is `files` or `templates`.
pub(super) fn changed_candidates(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    kind: &str,
) -> Vec<RenderedArgument> {
    // Without a known part, the name would be blamed for every file.
    let has_known_part = |name: &Text| {
        name.split('/')
            .last()
            .is_some_and(|file_name| file_name.literals().any(|part| !matches!(part, "" | ".j2")))
    };
    let name =
        partial_source_name(ctx, scope).filter(|name| name.has_gaps() && has_known_part(name));
    let (Some(name), Some(collector)) = (name, ctx.run.mode.collector()) else { return Vec::new() };
    let directories: Vec<PathBuf> =
        scope.search_path(kind).iter().filter_map(|path| path.canonicalize().ok()).collect();
    let depth = name.split('/').len();
    let is_candidate = |file: &&PathBuf| {
        let relative = directories.iter().filter_map(|directory| file.strip_prefix(directory).ok());
        let mut names = relative.chain([file.as_path()]).map(Path::to_string_lossy);
        names.any(|text| text.split('/').count() == depth && name.matches(&text)) && file.is_file()
    };
    let argument = |file: &PathBuf| {
        let name = Path::new(".").join(Cause::of_file(CauseKind::DynamicName, file).name);
        RenderedArgument { name: name.display().to_string(), ..file_content(ctx, file) }
    };
    collector.changed_variables.files.iter().filter(is_candidate).map(argument).collect()
}

/// Returns an unknown value labelled with a digest of `input`, these files and the variables that
/// they use.
fn unknown_from_files(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    input: &Value,
    paths: &[PathBuf],
) -> Value {
    let mut builder = IdentityBuilder::default();
    builder.add_value(input);
    builder.add_identity(&ctx.run.templates.identify_paths(paths, &scope.template_scope()));
    Value::unknown(builder.finish().label())
}

/// Returns the content of a file that is copied as it is.
pub(super) fn file_content(ctx: &TaskContext<'_>, path: &Path) -> RenderedArgument {
    let cache = ctx.run.mode.collector().map(|collector| &collector.file_cache);
    let cached = cache.and_then(|cache| lock(cache).get(path).cloned());
    let (value, display_text) = cached.unwrap_or_else(|| {
        let content =
            read(ctx, path).unwrap_or_else(|error| (Value::unknown(&error.summary), None));
        if let Some(cache) = cache {
            lock(cache).insert(path.to_owned(), content.clone());
        }
        content
    });
    RenderedArgument { name: "content".into(), value, display_text }
}

/// Reads a file for comparison. Large and binary files are represented by their digest, and a file
/// that cannot be decrypted by an unknown value.
fn read(ctx: &TaskContext<'_>, path: &Path) -> Result<FileContent> {
    let size = path.metadata().map_err(|e| file_read_error(path, &e))?.len();
    let by_digest = |digest: String| {
        (Value::from(digest), Some(Text::literal(format!("({size} bytes)")).into()))
    };
    if size > MAX_SHOWN_BYTES as u64 && confinement::may_read(path) {
        offline::record_read(path);
        return ctx.run.remotes.contents().store_file(path).map(by_digest);
    }
    let bytes = inputs::read(path).map_err(|e| file_read_error(path, &e))?;
    let vault = ctx.run.templates.vault();
    if let Some(identity) = vault.digest_if_undecryptable(path, &bytes) {
        return Ok((Value::unknown(identity.label()), None));
    }
    if let Some(decrypted) = vault.decrypt_if_encrypted(path, &bytes)? {
        return Ok((
            Value::str(protocol::byte_text::decode_lossless(&decrypted)).into_secret(),
            None,
        ));
    }
    Ok(match std::str::from_utf8(&bytes) {
        Ok(text) if !text.contains('\0') => (Value::str(text), None),
        _ if is_legacy_text(&bytes) => {
            let latin_1: String = bytes.iter().copied().map(char::from).collect();
            (formats::digest::content_hash(&bytes).into(), Some(Text::literal(latin_1).into()))
        }
        _ => by_digest(formats::digest::content_hash(&bytes)),
    })
}

/// Returns true for text in an encoding such as Latin-1.
fn is_legacy_text(bytes: &[u8]) -> bool {
    let non_ascii = bytes.iter().filter(|byte| !byte.is_ascii()).count();
    non_ascii * 100 <= bytes.len() * MAX_NON_ASCII_PERCENT
        && bytes.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace())
}

/// Renders a template file, and removes the Jinja options from `args`.
pub(super) fn template_content(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    path: &Path,
    args: &mut Map,
    error: &mut Option<Box<Diagnostic>>,
) -> RenderedArgument {
    if let Value::Unknown(label) = file_content(ctx, path).value {
        // An encrypted template may use any variable.
        let mut builder = IdentityBuilder::default();
        builder.add_identity(&Identity::of_label(&label));
        builder.add_value(&variables::all_variables_digest(ctx, scope));
        return RenderedArgument::new("content", Value::unknown(builder.finish().label()));
    }
    let name = args.get("src").map(|name| name.reveal().to_string()).unwrap_or_default();
    match render_template_file(ctx, scope, &name, path, args) {
        Ok((value, partial)) => {
            let is_safe = |text: &Text| !value.has_secret() || text.has(Gap::Secret);
            let display_text = partial.filter(is_safe).map(Into::into);
            RenderedArgument { name: "content".into(), value, display_text }
        }
        Err(problem) => {
            error.get_or_insert(problem);
            let input = unknown_input("a template that cannot be rendered", "");
            RenderedArgument::new(
                "content",
                unknown_from_files(ctx, scope, &input, &[path.to_owned()]),
            )
        }
    }
}

/// Returns everything below a directory as relative paths, each directory before its content.
pub(super) fn entries(directory: &Path) -> BTreeSet<PathBuf> {
    let (mut entries, mut pending) = (BTreeSet::new(), vec![PathBuf::new()]);
    while let Some(subdirectory) = pending.pop() {
        for entry in
            std::fs::read_dir(directory.join(&subdirectory)).into_iter().flatten().flatten()
        {
            let relative = subdirectory.join(entry.file_name());
            // A link to a directory that contains it would be followed forever.
            let is_cycle = || {
                let (target, current) =
                    (entry.path().canonicalize(), directory.join(&subdirectory).canonicalize());
                target.is_ok_and(|target| current.is_ok_and(|current| current.starts_with(target)))
            };
            if entry.path().is_dir()
                && confinement::may_read(&entry.path())
                && relative.components().count() < MAX_DEPTH
                && !is_cycle()
            {
                pending.push(relative.clone());
            }
            entries.insert(relative);
        }
    }
    entries
}

/// If an argument names a file or directory of the project, makes its content part of the value.
pub(super) fn attach_project_file(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    setting: &mut RenderedArgument,
) {
    let Some(name) = setting.value.as_str().filter(|_| !setting.value.has_secret()) else { return };
    let Some(path) = ["files", "templates"]
        .iter()
        .find_map(|kind| find_source_file(ctx, scope, kind, name).ok())
    else {
        return;
    };
    // The path may include the name of a role, which makes no difference to the host.
    let file_name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let suffix = if name.ends_with('/') { "/" } else { "" };
    let identity = ctx.run.templates.identify_paths(&[path], &scope.template_scope());
    setting.value = format!("{file_name}{suffix} {}", identity.digest()).into();
    setting.display_text = Some(Text::literal(format!("{file_name}{suffix}")).into());
}

/// Makes the controller's copy of the file that a `fetch` task downloads unknown.
pub(super) fn record_fetched_file(ctx: &TaskContext<'_>, args: &Map) {
    let text = |name: &str| args.get(name).and_then(Value::as_str);
    let Some(destination) = text("dest").filter(|_| offline::is_tolerant()) else { return };
    let mut path = offline::relocate(ctx.batch.instance.dir.join(destination));
    if !args.get("flat").is_some_and(|flat| bool::from_value(flat).unwrap_or(false)) {
        path.push(ctx.host);
    } else if destination.ends_with('/') {
        path.extend(text("src").and_then(|source| Path::new(source).file_name()));
    }
    let name = if args.values().any(Value::has_secret) || ctx.evaluate_no_log(&ctx.scope) {
        Path::new(language::vault::REDACTED)
    } else {
        &path
    };
    let identity = Cause::of_file(CauseKind::FetchedFile, name)
        .record_with(text("src").unwrap_or(destination).as_bytes());
    planned::mark_content_unknown(&path, &identity.label());
}
