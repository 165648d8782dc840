//! Makes the controller's files that `synchronize` sends inputs of the plan, as those of `copy` are.
//!
//! rsync reads them itself, and its changes show only names. Only rsync knows which files its filters
//! select, so it is asked for their list.

use crate::apply::context::TaskContext;
use formats::digest::ContentHasher;
use language::diagnostic::{Diagnostic, Result};
use language::files::planned::unstable::is_changed;
use language::unstable::pinned;
use protocol::value::{Map, Value};
use std::ffi::OsString;
use std::io::Write;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Records the source's files as inputs, and returns their digest. `args` has the resolved path of a source
/// on the controller.
pub(super) fn read(ctx: &TaskContext<'_>, args: &Map) -> Result<Value> {
    let source = args.get("src").map(|path| path.reveal().to_string()).unwrap_or_default();
    // The task itself reports invalid arguments, a missing source and a missing rsync.
    let digest = list(args).map_or(Ok(Value::Null), |listing| digest(ctx, &source, &listing))?;
    Ok(if is_changed(Path::new(&source)) { Value::unknown("content") } else { digest })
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
    for (mode, name) in entries {
        let _ = writeln!(hasher, "{mode} {name}");
    }
    let names = hasher.hex_digest();
    pinned::record_listing(Path::new(source), names.clone());
    let mut hasher = ContentHasher::default();
    let _ = writeln!(hasher, "{names}");
    // A file that the plan writes is no input.
    for path in files.iter().map(|name| root.join(name)).filter(|path| !is_changed(path)) {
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
