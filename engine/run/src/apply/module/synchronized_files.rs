//! Makes the controller's files that `synchronize` sends inputs of the plan, as those of `copy` are.
//!
//! rsync reads them itself, and its changes show only names. Only rsync knows which files its filters
//! select, so it is asked for their list.

use super::target::{delegate_host, resolve_target};
use crate::apply::context::TaskContext;
use crate::vars::HostScope;
use formats::digest::ContentHasher;
use language::diagnostic::{Diagnostic, Result};
use language::files::pinned;
use language::files::planned::{is_changed, require_unaffected};
use language::template::Scope;
use protocol::home::expand_home;
use protocol::value::{Map, Value};
use std::ffi::OsString;
use std::io::Write;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use transport::ConnectionKind;

/// Records the source's files as inputs, and returns their digest. `args` has the resolved path of a source
/// on the controller.
pub(crate) fn read(ctx: &TaskContext<'_>, args: &Map) -> Result<Value> {
    let source = args.get("src").map(|path| path.reveal().to_string()).unwrap_or_default();
    let is_built = require_unaffected(Path::new(&source)).is_err();
    // The task itself reports invalid arguments, a missing source and a missing rsync.
    let digest = list(args).map_or(Ok(Value::Null), |listing| digest(ctx, &source, &listing))?;
    Ok(if is_built || is_changed(Path::new(&source)) { Value::unknown("content") } else { digest })
}

/// In a plan that will be applied, reads the source of a task that is not simulated. Returns its digest if
/// it is on the controller.
pub(crate) fn read_source(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut args: Map,
) -> Result<Option<Value>> {
    if !ctx.run.mode.will_be_applied() {
        return Ok(None);
    }
    // The destination does not affect which files are read.
    args.insert("dest".into(), "/".into());
    args.retain(|_, value| value.first_unknown().is_none());
    let is_local = delegate_host(ctx, scope)?.is_none()
        || matches!(resolve_target(ctx, scope)?.connection.kind, ConnectionKind::Local);
    resolve_paths(scope, &mut args, is_local).then(|| read(ctx, &args)).transpose()
}

pub(crate) fn text(args: &Map, name: &str) -> Option<String> {
    args.get(name).filter(|v| !matches!(v, Value::Null)).map(|v| v.reveal().to_string())
}

/// Strips quotes around the paths, and makes the controller's path absolute if rsync runs there. Returns
/// true if that path is the source.
pub(crate) fn resolve_paths(scope: &HostScope, args: &mut Map, is_local: bool) -> bool {
    for name in ["src", "dest"] {
        let unquoted = text(args, name)
            .and_then(|path| Some(path.strip_prefix('\'')?.strip_suffix('\'')?.to_string()));
        unquoted.map(|path| args.insert(name.into(), Value::from(path)));
    }
    let pull = text(args, "mode").as_deref() == Some("pull");
    let name = if pull { "dest" } else { "src" };
    let Some(path) = text(args, name).filter(|_| is_local) else { return false };
    let path = controller_path(scope, &path, pull);
    let is_on_daemon = path.contains("::") || path.starts_with("rsync://");
    let is_source = !pull && !is_on_daemon;
    args.insert(name.into(), Value::from(path));
    is_source
}

/// Makes a controller path absolute. As with `copy`, the `files` directories of the role and
/// playbook are searched first, unless the path is a destination (`is_destination`).
fn controller_path(scope: &HostScope, path: &str, is_destination: bool) -> String {
    let expanded = expand_home(path);
    if expanded.is_absolute() || path.contains("::") {
        return expanded.display().to_string();
    }
    let directories = scope.search_path("files");
    let existing = directories
        .iter()
        .map(|directory| directory.join(path))
        .find(|full| !is_destination && full.exists());
    let absolute_path = existing.or_else(|| std::path::absolute(path).ok());
    absolute_path.map_or_else(|| path.to_string(), |full| keep_trailing_slash(path, &full))
}

/// Returns `full` with a trailing slash if `original` has one. To rsync, a trailing slash means the
/// directory's contents.
fn keep_trailing_slash(original: &str, full: &Path) -> String {
    let full = full.display().to_string();
    if original.ends_with('/') && !full.ends_with('/') { full + "/" } else { full }
}

fn list(args: &Map) -> Option<String> {
    let args: Map = args.iter().map(|(name, value)| (name.clone(), value.reveal_deep())).collect();
    let argv = system::files::synchronize::listing_argv(&args)?;
    // In this locale, rsync escapes every byte that is not ASCII.
    let output =
        Command::new(&argv[0]).args(&argv[1..]).env("LC_ALL", "C").stdin(Stdio::null()).output();
    Some(String::from_utf8_lossy(&output.ok()?.stdout).into_owned())
}

fn digest(ctx: &TaskContext<'_>, source: &str, listing: &str) -> Result<Value> {
    let entries: Vec<(&str, &str)> = listing.lines().filter_map(parse_entry).collect();
    let is_file = |mode: &str| mode.starts_with('-');
    let files: Vec<PathBuf> =
        entries.iter().filter(|(mode, _)| is_file(mode)).map(|(_, name)| unescape(name)).collect();
    // Options such as `--relative` and `--files-from` decide what the names are relative to.
    let parent = Path::new(source).parent().filter(|_| !source.ends_with('/'));
    let marked_root = source.split_once("/./").map(|(root, _)| Path::new(root));
    let root = [parent, Some(Path::new(source)), marked_root, Some(Path::new("/"))]
        .into_iter()
        .flatten()
        .find(|root| files.iter().all(|name| root.join(name).is_file()))
        .ok_or_else(|| {
            Diagnostic::input(format!("the files in `{source}` changed while they were listed"))
        })?;
    let mut hasher = ContentHasher::default();
    // Hashing cannot fail. Times are left out, because they differ between clones.
    for (mode, name) in
        entries.iter().filter(|(_, name)| !pinned::is_written(&root.join(unescape(name))))
    {
        let _ = writeln!(hasher, "{mode} {name}");
    }
    let names = hasher.hex_digest();
    pinned::record_unwritten_listing(Path::new(source), names.clone());
    let mut hasher = ContentHasher::default();
    let _ = writeln!(hasher, "{names}");
    // A file that the plan writes is no input.
    for path in files.iter().map(|name| root.join(name)).filter(|path| !pinned::is_written(path)) {
        let _ = writeln!(hasher, "{}", ctx.run.remotes.contents().store_file(&path)?);
    }
    Ok(hasher.hex_digest().into())
}

/// Returns the mode and the name in a line such as `-rw-r--r--  1,024 2026/01/31 12:00:00 a/b`. A link's
/// name is followed by its target.
fn parse_entry(line: &str) -> Option<(&str, &str)> {
    let (mode, rest) = line.split_once(' ').filter(|(mode, _)| mode.len() == "-rw-r--r--".len())?;
    let mut fields = rest.trim_start().splitn(4, ' ');
    let has_date = fields.nth(1)?.contains('/');
    fields.nth(1).filter(|_| has_date).map(|name| (mode, name))
}

/// Decodes rsync's escapes, which are `\#` and three octal digits.
fn unescape(name: &str) -> PathBuf {
    let mut parts = name.split("\\#");
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        match part.get(..3).and_then(|digits| u8::from_str_radix(digits, 8).ok()) {
            Some(byte) => bytes.extend([&[byte], &part.as_bytes()[3..]].concat()),
            None => bytes.extend([b"\\#", part.as_bytes()].concat()),
        }
    }
    OsString::from_vec(bytes).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trailing_slashes_are_kept() {
        assert_eq!(keep_trailing_slash("a/", Path::new("/x/a")), "/x/a/");
        assert_eq!(keep_trailing_slash("a", Path::new("/x/a")), "/x/a");
    }
}
