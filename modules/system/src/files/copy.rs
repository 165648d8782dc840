//! The `copy` module: copies a file or directory tree from the controller or from elsewhere on the
//! host, or writes inline content.

mod tree;

use formats::digest;
use host::Host;
use host::files::{ChattrFlags, Content, DesiredPath, Entry, FileKind, Mode};
use protocol::arguments::{ArgumentType, FromValue};
use protocol::byte_text;
use protocol::change::Change;
use protocol::listing::Listing;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde::Serialize;
use serde_json::ser::Formatter;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// An explicit mode, or the source's mode.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CopyMode {
    /// Use the source's mode.
    Preserve,
    /// Use this mode.
    Exactly(Mode),
}

impl FromValue for CopyMode {
    const KIND: ArgumentType = Mode::KIND;

    fn from_value(value: &Value) -> Result<Self, String> {
        match value.as_str() {
            Some("preserve") => Ok(CopyMode::Preserve),
            _ => Mode::from_value(value).map(CopyMode::Exactly),
        }
    }
    fn blank() -> Self {
        CopyMode::Preserve
    }
}

contract::arguments! {
    pub struct Args {
        /// The destination path. If it ends with `/` or is a directory, the file is copied into it
        /// under its own name.
        dest: PathBuf,
        /// The file or directory to copy, on the controller or, with `remote_src`, on the host. If
        /// a directory ends with `/`, only its contents are copied; otherwise the directory itself
        /// is.
        src: Option<String>,
        /// The file's content, instead of `src`. Dictionaries and lists are written as JSON.
        content: Option<Value>,
        /// If true, back up the file before replacing it.
        backup: bool = false,
        /// If true, replace a file whose content differs. If false, only create the file if it is
        /// missing.
        force ["thirsty"]: bool = true,
        /// If true, `src` is on the host.
        remote_src: bool = false,
        /// The expected SHA-1 of the content.
        checksum: Option<String>,
        /// A command that validates the new content before it is installed. `%s` is replaced with
        /// the path of the file to check.
        validate: Option<String>,
        /// The permissions of created directories. An existing directory keeps its mode and owner,
        /// unless its counterpart in `src` contains no files. With `remote_src`, the copy of `src`
        /// itself always gets this mode, and all copied directories get `owner` and `group`.
        directory_mode: Option<Mode>,
        /// If true and `dest` is a symlink, write to its target instead of replacing the link.
        follow: bool = false,
        /// If true, follow symlinks inside `src`. By default, symlinks on the controller are
        /// followed and symlinks on the host are copied as links.
        local_follow: Option<bool>,
        /// If true, decrypt a Vault-encrypted `src`.
        decrypt: bool = true,
        /// The permissions: an octal string (`"0644"`), a symbolic mode (`u+rwx,g-w`), or
        /// `preserve` to use the source's. With `remote_src`, the new files of a copied directory
        /// keep the source's permissions by default, without setuid and setgid.
        mode: Option<CopyMode>,
        /// The owner, as a name or UID.
        owner: Option<String>,
        /// The group, as a name or GID.
        group: Option<String>,
        /// The user part of the SELinux context, or `_default` for the policy's.
        seuser: Option<String>,
        /// The role part of the SELinux context, or `_default` for the policy's.
        serole: Option<String>,
        /// The type part of the SELinux context, or `_default` for the policy's.
        setype: Option<String>,
        /// The level part of the SELinux context, or `_default` for the policy's.
        selevel: Option<String>,
        /// File attributes in `chattr` syntax: letters after `+`, `-` or `=`. Without an operator,
        /// exactly these attributes are set.
        attributes ["attr"]: Option<ChattrFlags>,
        /// If true, write the file in place if it cannot be replaced atomically, e.g. because a
        /// container engine has mounted it. This is unsafe: a failure can leave the file half
        /// written. Defaults to `ANSIBLE_UNSAFE_WRITES`.
        unsafe_writes: Option<bool>,
        /// The hash of the content to write. Set by `engine`.
        blob as "_blob": Option<String>,
        /// The file name to use if `dest` is a directory. Set by `engine`.
        source_name as "_source_name": Option<String>,
        /// A directory's entries, each with `path`, `kind` (`file`, `directory` or `link`), and
        /// `blob`, `mode` or `target`. Set by `engine`.
        tree as "_tree": Option<Vec<Map>>,
        /// A directory's entries as a listing. Set by `engine`.
        listing as "_listing": Option<Listing>,
        /// The source's mode. Set by `engine`.
        source_mode as "_mode": Option<Mode>,
        /// True if the content must not be shown. Set by `engine`.
        secret as "_secret": bool = false,
    }
}

contract::module! {
    name: "copy", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    traits: [
        writes_file_content,
        completed_on_controller,
        diff_is_list,
        fills_directory,
        ignores_home_variable,
        keeps_content_unless_forced,
        manages_paths,
        no_async,
        only_touches_files,
        owns_files,
        reads_controller_files,
        runs_partly_on_controller,
        sets_whole_content,
        uploads_src,
        file_content_arguments = &["content"],
    ],
    doc: "Copies a file or a directory to the host, or writes content given in the task.",
    examples: [
        r#"{"dest": "/scratch/motd", "content": "Hello\n", "mode": "0644"}"#,
        r#"{"dest": "/scratch/config.json", "content": {"port": 9999}, "backup": true}"#,
        r#"{"dest": "/scratch/passwd", "src": "/etc/passwd", "remote_src": true, "mode": "preserve"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.src.is_some() && args.content.is_some() {
        return Err(ModuleError::failed("`src` and `content` are mutually exclusive"));
    }
    if let Some(listing) = &args.listing {
        return tree::copy_listing(args, host, listing);
    }
    if let Some(tree) = &args.tree {
        let items =
            tree.iter().map(tree::Item::from_legacy_entry).collect::<Result<Vec<_>, _>>()?;
        return tree::copy_legacy_items(args, host, items);
    }
    if let Some(content) = &args.content {
        return copy_one_file(
            args,
            host,
            Content::of(content_bytes(content)?),
            args.source_name.as_deref(),
            None,
        );
    }
    if let Some(blob) = &args.blob {
        return copy_one_file(
            args,
            host,
            Content::Blob(blob.clone()),
            args.source_name.as_deref(),
            args.source_mode.clone(),
        );
    }
    match &args.src {
        Some(src) if args.remote_src => copy_remote_src(args, host, src),
        Some(src) => Err(Failure::new(format!("the content of {src} was not sent to the host"))
            .hint("`remote_src: true` copies a file that is on the host")
            .into()),
        None => Err(ModuleError::failed("`copy` needs `src` or `content`")),
    }
}

/// Formats JSON on one line as Python does: in ASCII, with a space after commas and colons.
struct PythonJsonFormatter;

impl Formatter for PythonJsonFormatter {
    fn write_string_fragment<W: ?Sized + Write>(
        &mut self,
        out: &mut W,
        fragment: &str,
    ) -> std::io::Result<()> {
        fragment.encode_utf16().try_for_each(|unit| match u8::try_from(unit) {
            Ok(byte @ ..=b'~') => out.write_all(&[byte]),
            _ => write!(out, "\\u{unit:04x}"),
        })
    }
    fn begin_array_value<W: ?Sized + Write>(
        &mut self,
        out: &mut W,
        first: bool,
    ) -> std::io::Result<()> {
        if first { Ok(()) } else { out.write_all(b", ") }
    }
    fn begin_object_key<W: ?Sized + Write>(
        &mut self,
        out: &mut W,
        first: bool,
    ) -> std::io::Result<()> {
        if first { Ok(()) } else { out.write_all(b", ") }
    }
    fn begin_object_value<W: ?Sized + Write>(&mut self, out: &mut W) -> std::io::Result<()> {
        out.write_all(b": ")
    }
}

/// Returns the bytes to write for `content`: JSON for a dictionary or list, else its text. Secrets
/// are revealed.
fn content_bytes(content: &Value) -> Result<Vec<u8>, ModuleError> {
    match content.reveal() {
        v @ (Value::Map(_) | Value::List(_)) => {
            let mut text = Vec::new();
            let mut writer = serde_json::Serializer::with_formatter(&mut text, PythonJsonFormatter);
            let written = v.reveal_deep().exact_json().serialize(&mut writer);
            written.map_err(|e| {
                ModuleError::failed(format!("`content` cannot be written as JSON: {e}"))
            })?;
            Ok(text)
        }
        v => Ok(byte_text::to_raw_bytes(&v.to_string())),
    }
}

fn ends_with_slash(path: &Path) -> bool {
    path.as_os_str().as_bytes().ends_with(b"/")
}

/// Returns the path that a single file is written to: `dest`, or `name` beneath it if it is a
/// directory. Creates missing directories if `dest` has a trailing slash.
fn resolve_dest(args: &Args, host: &mut Host, name: Option<&str>) -> Result<PathBuf, ModuleError> {
    let is_directory = host
        .files()
        .stat_followed(&args.dest)?
        .is_some_and(|stat| stat.kind == FileKind::Directory);
    if !is_directory && !ends_with_slash(&args.dest) {
        let parent = args.dest.parent().unwrap_or(Path::new("/"));
        if host.files().stat_followed(parent)?.is_none() && !host.is_check_only() {
            return Err(Failure::new(format!(
                "Destination directory {} does not exist",
                parent.display()
            ))
            .hint("create it with `file: state=directory`, or end `dest` with `/`")
            .into());
        }
        return resolve_if_following(args, host, args.dest.clone());
    }
    let Some(name) = name else {
        return Err(Failure::new("can not use content with a dir as dest")
            .hint(format!("name a file beneath {}", args.dest.display()))
            .into());
    };
    let mut missing = Vec::new();
    for parent in args.dest.ancestors().filter(|_| !is_directory) {
        if parent.as_os_str().is_empty() || host.files().stat_followed(parent)?.is_some() {
            break;
        }
        missing.push(parent);
    }
    for parent in missing.into_iter().rev() {
        host.files().converge(parent, &directory_attributes(args))?;
    }
    resolve_if_following(args, host, args.dest.join(name))
}

/// Resolves symlinks in `path` if `follow` is set. A dangling link is returned as it is, so that it
/// gets replaced.
fn resolve_if_following(
    args: &Args,
    host: &mut Host,
    path: PathBuf,
) -> Result<PathBuf, ModuleError> {
    match args.follow && host.files().stat_followed(&path)?.is_some() {
        true => host.follow_symlink(&path),
        false => Ok(path),
    }
}

/// Returns the attributes for created directories.
fn directory_attributes(args: &Args) -> DesiredPath {
    DesiredPath {
        entry: Some(Entry::Directory),
        owner: args.owner.clone(),
        group: args.group.clone(),
        mode: args.directory_mode.clone(),
        follow: true,
        ..DesiredPath::default()
    }
}

/// Returns the file attributes that the task asks for; `source_mode` is the source's mode, used by
/// `mode: preserve`.
fn file_attributes(args: &Args, source_mode: Option<Mode>) -> DesiredPath {
    let mode = match &args.mode {
        Some(CopyMode::Exactly(mode)) => Some(mode.clone()),
        Some(CopyMode::Preserve) => source_mode,
        None => None,
    };
    DesiredPath {
        owner: args.owner.clone(),
        group: args.group.clone(),
        mode,
        follow: args.follow,
        secret: args.secret,
        in_place: args.unsafe_writes,
        flags: args.attributes,
        ..DesiredPath::default()
    }
}

/// Returns the mode for an existing file whose content a file on the host replaces, if the group or
/// others would otherwise gain access to that content. An explicit `mode` takes precedence.
fn restricted_mode(
    args: &Args,
    host: &mut Host,
    dest: &Path,
    content: &Content,
    source_mode: Option<&Mode>,
) -> Result<Option<Mode>, ModuleError> {
    let (true, None, Some(Mode::Bits(source_mode)), Content::Bytes(bytes)) =
        (args.remote_src, &args.mode, source_mode, content)
    else {
        return Ok(None);
    };
    let Some(stat) = host.files().stat(dest)?.filter(|stat| stat.kind == FileKind::File) else {
        return Ok(None);
    };
    let mode = stat.mode & (source_mode | !0o066);
    let is_needed = mode != stat.mode && host.files().read_large(dest)?.as_ref() != Some(bytes);
    Ok(is_needed.then_some(Mode::Bits(mode)))
}

/// Writes one file, honouring `checksum`, `force`, `backup` and `validate`. `name` and
/// `source_mode` are the source's file name and mode.
fn copy_one_file(
    args: &Args,
    host: &mut Host,
    content: Content,
    name: Option<&str>,
    source_mode: Option<Mode>,
) -> Result<Outcome, ModuleError> {
    if let Some(expected) = &args.checksum {
        let bytes = match &content {
            Content::Bytes(bytes) => bytes.clone(),
            Content::Blob(hash) => host.fetch_content(hash)?,
        };
        let actual = digest::hex("sha1", &bytes).unwrap_or_default();
        if !actual.eq_ignore_ascii_case(expected) {
            return Err(Failure::new(
                "Copied file does not match the expected checksum. Transfer failed.",
            )
            .with("checksum", actual)
            .with("expected_checksum", expected.as_str())
            .into());
        }
    }
    let dest = resolve_dest(args, host, name)?;
    let src = args.src.clone().or_else(|| name.map(str::to_string));
    let mut outcome = Outcome::new().with("dest", dest.display().to_string()).with("src", src);
    if !args.force && host.files().stat(&dest)?.is_some() {
        host.declare_path(&dest)?;
        return host.with_path_info(&dest, outcome.with("msg", "file already exists"));
    }
    if let Some(stat) = host.files().stat_followed(&dest)?
        && stat.kind == FileKind::Directory
    {
        return Err(ModuleError::failed(format!(
            "{} is a directory and cannot be replaced with a file",
            dest.display()
        )));
    }
    // Unless the task's result is unused, compute both digests now, so that a large file is read
    // only once. Read errors are reported below, where the digests are used.
    if !host.is_result_unused() {
        let _ = host.files().digests(&dest, &[digest::CONTENT_ALGORITHM, "sha1"]);
    }
    let restricted = restricted_mode(args, host, &dest, &content, source_mode.as_ref())?;
    // `dest` has already been resolved if `follow` is set.
    let mut desired = DesiredPath { follow: false, ..file_attributes(args, source_mode) };
    desired.mode = desired.mode.or(restricted);
    let backup_path =
        host.write_file(&dest, content, desired, args.backup, args.validate.as_deref())?;
    outcome = host.with_backup_file(outcome, backup_path);
    let changes_content =
        |change: &Change| change.fields.iter().any(|field| field.name == "content");
    if !host.changes().iter().any(changes_content) {
        outcome = outcome.with("path", dest.display().to_string());
    }
    // Computing the digests takes longer than writing the file, so skip them if the result is
    // unused.
    let outcome =
        if host.is_result_unused() { outcome } else { with_digests(host, &dest, outcome)? };
    host.with_path_info(&dest, outcome)
}

/// Adds the file's SHA-1 to the result as `checksum`, and its MD5 as `md5sum` if the task changed
/// something.
fn with_digests(host: &mut Host, path: &Path, outcome: Outcome) -> Result<Outcome, ModuleError> {
    let (fields, algorithms) = (["checksum", "md5sum"], ["sha1", "md5"]);
    let digest_count = if host.has_changes() { 2 } else { 1 };
    let digests = match host.files().digests(path, &algorithms[..digest_count]) {
        // The content is too large to be sent for a plan.
        Err(ModuleError::Unknown(reason)) => vec![Value::unknown(reason); digest_count],
        found => found?.into_iter().flatten().map(Value::from).collect(),
    };
    Ok(fields
        .into_iter()
        .zip(digests)
        .fold(outcome, |outcome, (field, digest)| outcome.with(field, digest)))
}

/// Refuses to copy a directory into itself, because each run would copy the previous copy one level
/// deeper.
fn refuse_copy_into_itself(host: &mut Host, source: &Path, dest: &Path) -> Result<(), ModuleError> {
    let (from, to) = (host.files().resolve_symlinks(source)?, host.files().resolve_symlinks(dest)?);
    if to == from || !to.starts_with(&from) {
        return Ok(());
    }
    Err(ModuleError::failed(format!(
        "cannot copy {} into itself: {} is inside it",
        source.display(),
        dest.display()
    )))
}

/// Copies a file or directory that is already on the host (`remote_src: true`).
fn copy_remote_src(args: &Args, host: &mut Host, src: &str) -> Result<Outcome, ModuleError> {
    let path = PathBuf::from_value(&Value::str(src))
        .map_err(|reason| ModuleError::failed(format!("argument `src` of `copy` {reason}")))?;
    let Some(stat) = host.files().stat_followed(&path)? else {
        return Err(Failure::new(format!("Source {src} not found"))
            .hint("with `remote_src: true`, `src` is a path on the host")
            .into());
    };
    if host.is_generated_during_apply(&path) {
        return Err(ModuleError::Unknown(format!("{src} has not been generated yet")));
    }
    // Without `force`, the source makes no difference to an existing file.
    if args.force {
        host.files().require_lasting_content(&path)?;
    }
    if stat.kind == FileKind::Directory {
        refuse_copy_into_itself(host, &path, &args.dest)?;
    }
    let name = path.file_name().map(|name| name.to_string_lossy().into_owned());
    if !matches!(stat.kind, FileKind::Directory | FileKind::File) {
        return Err(ModuleError::failed(format!("Cannot copy invalid source '{src}': not a file")));
    }
    if stat.kind == FileKind::File {
        host.inherit_secrecy(&path);
        host.desired_metadata().source = Some(path.clone());
        let bytes = host.files().read_large(&path)?.unwrap_or_default();
        let mode = host.files().mode_without_acl(&path, &stat)?;
        return copy_one_file(
            args,
            host,
            Content::of(bytes),
            name.as_deref(),
            Some(Mode::Bits(mode)),
        );
    }
    let dest = match name {
        Some(name) if !src.ends_with('/') => args.dest.join(name),
        _ => args.dest.clone(),
    };
    let mode = Mode::Bits(host.files().mode_without_acl(&path, &stat)?);
    tree::copy_host_directory(args, host, &path, &mode, &dest)
}

#[cfg(test)]
mod tests;
