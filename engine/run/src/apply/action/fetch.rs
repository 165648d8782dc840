//! `fetch`: copies a file from the host to a directory on the controller.

use crate::apply::context::TaskContext;
use crate::apply::module::ContentDisplay;
use crate::apply::module::arguments::content::bool_argument;
use crate::apply::module::check_mode::applies_all_changes;
use crate::apply::module::request::send_with_journal_step;
use crate::apply::module::target::resolve_target;
use crate::apply::outcome::action_result::{ActionResult, result_from_response};
use crate::vars::HostScope;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::read::ZlibDecoder;
use formats::digest;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::planned;
use plan::event::{Changed, Status};
use protocol::change::{Action, Change};
use protocol::value::{Map, Value};
use std::fs::File;
use std::io;
use std::io::{Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Component, Path, PathBuf};
use transport::ConnectionKind;

/// The number of bytes to read per request.
const CHUNK_BYTES: u64 = 8 << 20;

/// Runs `fetch`: copies a file from the host to the controller in chunks, unless the local copy has
/// the same checksum. A plan writes nothing.
pub(crate) async fn fetch(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Result<ActionResult> {
    let required_argument = |name: &str| {
        let error = || {
            Diagnostic::input(format!("`fetch` needs the argument `{name}`"))
                .at(&ctx.task.action.place)
        };
        let missing_error = || Box::new(error().with_ansible_message("src and dest are required"));
        args.get(name).filter(|v| !matches!(v, Value::Null)).ok_or_else(missing_error)
    };
    let (source, dest) = (required_argument("src")?, required_argument("dest")?);
    if let Some(cause) = source.first_unknown().or(dest.first_unknown()) {
        return Ok(ActionResult::unknown(
            ctx.wait_for_unknown("fetches a file that depends on", cause),
        ));
    }
    for (name, value) in [("source", source), ("dest", dest)] {
        if matches!(value.reveal(), Value::List(_) | Value::Map(_)) {
            return Ok(ActionResult::failed(format!(
                "Invalid type supplied for {name} option, it must be a string"
            )));
        }
    }
    if ctx.run.mode.is_apply() && !applies_all_changes(ctx, scope)? {
        let mut returns = Map::default();
        returns.insert("msg".into(), "check mode not (yet) supported for this module".into());
        return Ok(ActionResult { status: Status::Skipped, ..ActionResult::ok(returns) });
    }
    let (source, dest) = (source.reveal().to_string(), dest.reveal().to_string());
    let target = resolve_target(ctx, scope)?;
    let read_chunk = async |offset: u64, compress: bool| {
        // Internal arguments of `slurp`: the offset, the maximum length, and whether to compress.
        let chunk_args = [
            ("_from", Value::Int(offset as i64)),
            ("_most", Value::Int(CHUNK_BYTES as i64)),
            ("_packs", Value::Bool(compress)),
        ];
        let slurp_args = [("src", Value::str(&source))].into_iter().chain(chunk_args);
        let slurp_args = slurp_args.map(|(name, value)| (name.into(), value)).collect();
        // Not journaled: a resumed run checks the file again.
        let response = send_with_journal_step(
            ctx,
            scope,
            &target,
            "slurp",
            slurp_args,
            &ContentDisplay::default(),
            None,
        )
        .await?;
        Ok::<_, Box<Diagnostic>>(result_from_response(response, target.delegate.clone()))
    };
    let first_response =
        read_chunk(0, !matches!(target.connection.kind, ConnectionKind::Local)).await?;
    if first_response.status == Status::Failed {
        return Ok(adjust_read_failure(
            first_response,
            &source,
            bool_argument(args, "fail_on_missing", true),
        ));
    }
    let path = match destination(ctx, args, &source, &dest) {
        Ok(path) => path,
        Err(message) => return Ok(ActionResult::failed(message)),
    };
    let (Some(mut chunk), Some(checksum)) = (
        decoded_content(&first_response),
        first_response.returns.get("checksum").and_then(Value::as_str),
    ) else {
        if first_response.status == Status::Unknown {
            planned::mark_content_unknown(&path, &format!("the task `{}`", ctx.task_info.name));
        }
        return Ok(first_response);
    };
    let size =
        first_response.returns.get("size").and_then(Value::as_int).unwrap_or(0).unsigned_abs();
    let mut returns = Map::default();
    returns.insert("dest".into(), path.display().to_string().into());
    returns.insert("file".into(), source.clone().into());
    returns.insert("checksum".into(), checksum.into());
    let vault = ctx.run.templates.vault();
    let is_secret = first_response.returns.get("content").is_some_and(Value::has_secret)
        || vault.is_secret_output(&String::from_utf8_lossy(&chunk));
    vault.record_output(&path, is_secret);
    let local_digests = sha1_and_md5(&path).await;
    if let Some((_, md5)) = local_digests.as_ref().filter(|(sha1, _)| sha1 == checksum) {
        returns.insert("md5sum".into(), md5.as_str().into());
        return Ok(ActionResult::ok(returns));
    }
    returns.insert("remote_checksum".into(), checksum.into());
    returns.insert("remote_md5sum".into(), Value::Null);
    let action = if local_digests.is_some() { Action::Update } else { Action::Create };
    let change = Change::new(action, protocol::kind::Kind::FetchedFile, path.display().to_string());
    let source_mode = first_response.returns.get("mode").and_then(Value::as_int);
    let mode = mode_of_copy(&path, source_mode.map_or(0o600, |mode| (mode & 0o777) as u32));
    if applies_all_changes(ctx, scope)? {
        if let Some(refusal) = ctx.review_controller_change(scope, &change).await {
            return Ok(refusal);
        }
        let write_error = |e: io::Error| {
            Box::new(
                Diagnostic::new(Kind::System, format!("cannot write `{}`", path.display()))
                    .note(e.to_string()),
            )
        };
        // Keep a symlink and write to its target.
        let resolved_path = path.canonicalize().unwrap_or_else(|_| path.clone());
        let mut file = temp_file_next_to(&resolved_path, mode).map_err(write_error)?;
        // The remaining chunks probably compress as well as the first.
        let (mut bytes_written, compress) = (0, is_compressed(&first_response));
        loop {
            file.write_all(&chunk).map_err(write_error)?;
            bytes_written += chunk.len() as u64;
            if bytes_written >= size || chunk.is_empty() {
                break;
            }
            let next = read_chunk(bytes_written, compress).await?;
            let Some(next_chunk) = decoded_content(&next) else { return Ok(next) };
            chunk = next_chunk;
        }
        // The download must match the initial checksum, even if the remote file has changed since.
        let verified_digests = sha1_and_md5(file.path()).await.filter(|(sha1, _)| sha1 == checksum);
        let Some((_, md5)) = verified_digests else {
            return Ok(ActionResult::failed(format!(
                "{source} changed while it was being fetched, or the transfer was incomplete"
            )));
        };
        file.persist(&resolved_path).map_err(|e| write_error(e.error))?;
        vault.record_output(&path, is_secret);
        returns.insert("md5sum".into(), md5.into());
    } else if size <= CHUNK_BYTES {
        returns.insert("md5sum".into(), digest::hex("md5", &chunk).into());
        planned::record_file(&path, chunk, scope.hidden || is_secret);
        planned::record_mode(&path, mode);
    } else {
        planned::mark_content_unknown(&path, &format!("the task `{}`", ctx.task_info.name));
    }
    Ok(ActionResult { changed: Changed::Yes, changes: vec![change], ..ActionResult::ok(returns) })
}

/// Returns true if the content in a response is compressed.
fn is_compressed(response: &ActionResult) -> bool {
    response.returns.get("packed").is_some_and(|packed| *packed == Value::Bool(true))
}

/// Returns the base64-decoded `content` of a `slurp` response. Compressed content is inflated, up
/// to the size of one chunk.
fn decoded_content(response: &ActionResult) -> Option<Vec<u8>> {
    let content = response
        .returns
        .get("content")
        .and_then(Value::as_str)
        .and_then(|text| STANDARD.decode(text).ok())?;
    if !is_compressed(response) {
        return Some(content);
    }
    let mut decompressed = Vec::new();
    ZlibDecoder::new(&*content).take(CHUNK_BYTES).read_to_end(&mut decompressed).ok()?;
    Some(decompressed)
}

/// Returns the mode for the copy at `path`. A new file gets the source's mode, as with `sftp`. An
/// existing file keeps its mode, unless that would let everybody read a private file.
fn mode_of_copy(path: &Path, source_mode: u32) -> u32 {
    match path.metadata().map(|existing| existing.mode() & 0o7777) {
        Ok(mode) if mode & !source_mode & 0o004 != 0 => mode & (source_mode | 0o700),
        Ok(mode) => mode,
        Err(_) => (source_mode | 0o600) & !host::files::umask(),
    }
}

/// Creates a temporary file with `mode` in the directory of `path`, creating the directory if
/// needed. The file gets the group of `path` if that exists.
fn temp_file_next_to(path: &Path, mut mode: u32) -> io::Result<tempfile::NamedTempFile> {
    let directory = path.parent().unwrap_or(Path::new("."));
    std::fs::create_dir_all(directory)?;
    let existing = path.metadata().ok();
    // Whoever opens the file before its mode is final can still read it afterwards.
    let initial_mode = if existing.is_some() { 0o600 } else { mode };
    let file = tempfile::Builder::new()
        .prefix(".fetched-")
        .permissions(std::fs::Permissions::from_mode(initial_mode))
        .tempfile_in(directory)?;
    if let Some(existing) = existing {
        if fchown(file.as_file(), None, Some(existing.gid())).is_err() {
            // The file has another group now, which gets no more access than others.
            mode &= !0o070 | (mode & 0o007) << 3;
        }
        file.as_file().set_permissions(std::fs::Permissions::from_mode(mode))?;
    }
    Ok(file)
}

/// Returns the SHA-1 and MD5 of a file on the controller, or `None` if it cannot be read.
async fn sha1_and_md5(path: &Path) -> Option<(String, String)> {
    let path = path.to_owned();
    let read = move || digest::compute_in_parallel(File::open(path)?, &["sha1", "md5"]);
    let digests: [String; 2] =
        tokio::task::spawn_blocking(read).await.ok()?.ok()?.try_into().ok()?;
    Some(digests.into())
}

/// Returns the controller path for a fetched file. Fails if the path is a directory or is outside
/// the per-host directory.
fn destination(
    ctx: &TaskContext<'_>,
    args: &Map,
    source: &str,
    dest: &str,
) -> std::result::Result<PathBuf, String> {
    let base = ctx.batch.instance.dir.join(dest);
    if !bool_argument(args, "flat", false) {
        let escape_error = || {
            format!(
                "{source} would be written outside of {}: a host must not control which files are written on the controller",
                base.display()
            )
        };
        let host_dir = join_within(&base, ctx.host)
            .filter(|host_dir| *host_dir != base)
            .ok_or_else(escape_error)?;
        return join_within(&host_dir, source)
            .filter(|path| stays_within(&host_dir, path))
            .ok_or_else(escape_error);
    }
    if !dest.ends_with('/') {
        let reason = "dest is an existing directory, use a trailing slash if you want to fetch src into that directory";
        return if base.is_dir() { Err(reason.into()) } else { Ok(base) };
    }
    let path = base.join(Path::new(source).file_name().unwrap_or_default());
    if path.is_dir() {
        let reason = "is an existing directory, use another path that does not point to an existing directory";
        return Err(format!("calculated dest '{}' {reason}", path.display()));
    }
    Ok(path)
}

/// Joins `path` to `directory`. Returns `None` if `..` would escape `directory`.
fn join_within(directory: &Path, path: &str) -> Option<PathBuf> {
    let mut joined = directory.to_path_buf();
    for part in Path::new(path).components() {
        match part {
            Component::Normal(name) => joined.push(name),
            Component::ParentDir if joined != directory => _ = joined.pop(),
            Component::ParentDir => return None,
            _ => {}
        }
    }
    Some(joined)
}

/// Returns true if no symlink in `path` leads outside `directory`.
fn stays_within(directory: &Path, path: &Path) -> bool {
    let Ok(canonical) = directory.canonicalize() else { return true };
    path.ancestors()
        .find_map(|part| part.canonicalize().ok())
        .is_none_or(|part| part.starts_with(canonical))
}

/// Adjusts the failed result of reading `source`. A missing file or a directory becomes a success
/// unless `fail_on_missing` is set; other failures stay.
fn adjust_read_failure(
    mut result: ActionResult,
    source: &str,
    fail_on_missing: bool,
) -> ActionResult {
    // `slurp` returns the cause for this function only, so playbooks must not see it.
    let mut has_cause = |cause: &str| result.returns.shift_remove(cause).is_some();
    let message = if has_cause("missing") {
        "the remote file does not exist"
    } else if has_cause("is_directory") {
        "remote file is a directory, fetch cannot work on directories"
    } else {
        return result;
    };
    if fail_on_missing {
        result.returns.insert("msg".into(), message.into());
        return result;
    }
    let mut returns = Map::default();
    returns.insert("file".into(), source.into());
    returns.insert("msg".into(), format!("{message}, not transferring, ignored").into());
    ActionResult::ok(returns)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_cause_decides_whether_a_failure_is_ignored() {
        let failure = |cause: Option<&str>| {
            let mut failure = ActionResult::failed("File not found: /a");
            failure.returns.extend(cause.map(|cause| (Value::str(cause), Value::Bool(true))));
            failure
        };
        assert!(adjust_read_failure(failure(None), "/a", false).status == Status::Failed);
        for cause in ["missing", "is_directory"] {
            assert!(adjust_read_failure(failure(Some(cause)), "/a", false).status == Status::Ok);
            let failed = adjust_read_failure(failure(Some(cause)), "/a", true);
            assert!(failed.status == Status::Failed && !failed.returns.contains_key(cause));
        }
    }

    #[test]
    fn host_cannot_choose_the_destination() {
        let directory = tempfile::tempdir().expect("a directory");
        let host_dir = directory.path().join("got/web");
        for (path, expected) in [
            ("/var/log/../lib/x", Some("var/lib/x")),
            ("/a//b/./c", Some("a/b/c")),
            ("../x", None),
            ("/a/../../x", None),
            ("/a/../../web/x", None),
        ] {
            assert_eq!(
                join_within(&host_dir, path),
                expected.map(|path| host_dir.join(path)),
                "{path}"
            );
        }
        std::fs::create_dir_all(host_dir.join("etc")).expect("made");
        std::os::unix::fs::symlink("/etc", host_dir.join("out")).expect("made");
        std::os::unix::fs::symlink("etc", host_dir.join("in")).expect("made");
        let stays_within = |path: &str| stays_within(&host_dir, &host_dir.join(path));
        assert!(
            stays_within("etc/a")
                && stays_within("in/a/b")
                && stays_within("new")
                && !stays_within("out/passwd")
                && !stays_within("out/none")
        );
    }
}
