//! The `archive` module: packs files and directories on the host into an archive.

use super::pack::{build_tar, build_zip, compress};
use super::{Kind, Member, Owner, Unpacked, remove, unpack};
use contract::{arguments, module};
use host::Host;
use host::files::content::large_content::LargeContent;
use host::files::glob::expand_glob;
use host::files::{Content, Creation, FileKind, Stat, display_path};
use host::system::mount_table::is_same_file;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use protocol::{choices, wildcard};
use std::collections::HashSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

choices! { pub(super) enum OutputFormat { Bz2 = "bz2", Gz = "gz", Tar = "tar", Xz = "xz", Zip = "zip", Zstd = "zstd" } }

arguments! {
    struct Args {
        /// The paths or glob patterns to archive.
        path: Vec<PathBuf>,
        /// The archive to create. Required for directories and multiple files. For a single file,
        /// defaults to its path with `format` appended as an extension.
        dest: Option<PathBuf>,
        /// The archive or compression format.
        format: OutputFormat = OutputFormat::Gz,
        /// Paths or glob patterns to remove from the list in `path`.
        exclude_path: Vec<PathBuf> = Vec::new(),
        /// Glob patterns for member names to leave out of the archive.
        exclusion_patterns: Vec<String> = Vec::new(),
        /// If true, put a single file in an archive instead of only compressing it.
        force_archive: bool = false,
        /// If true, delete the source files after archiving them. Excluded files are kept.
        remove: bool = false,
    } with file attributes
}

module! {
    name: "archive", collection: "community.general", aliases: [], effects: Local,
    resources: |task| task.resources(Kind::File, "{dest}"),
    doc: "Packs files and directories on the host into a tar archive (plain, gzip, xz, zstd or \
          bzip2) or a zip archive. A single file is only compressed. An existing archive with the same \
          contents is left unchanged. Zip archives are built in memory.",
    examples: [
        r#"{"path": "/etc/hostname", "dest": "/scratch/hostname.gz"}"#,
        r#"{"path": ["/etc/passwd", "/etc/group"], "dest": "/scratch/accounts.tgz", "mode": "0600"}"#,
        r#"{"path": "/etc/passwd", "dest": "/scratch/x.zip", "format": "zip"}"#,
    ],
}

/// The paths to archive.
#[derive(Debug)]
struct Sources {
    format: OutputFormat,
    /// The task's `path` list, with glob patterns expanded.
    expanded: Vec<PathBuf>,
    excluded: Vec<PathBuf>,
    /// The expanded paths that exist and are not excluded.
    included: Vec<PathBuf>,
    missing: Vec<PathBuf>,
    /// The directory that member names are relative to, with a trailing slash.
    root: Vec<u8>,
    /// True if there is a single file that is only compressed.
    compress_only: bool,
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    host.desired_metadata().creation = Creation::Inherited;
    let sources = Sources::from_args(args, host)?;
    let dest = match &args.dest {
        Some(dest) => host.follow_symlink(dest)?,
        None if sources.compress_only
            || sources.expanded.len() == 1
                && !args.force_archive
                && !sources.has_directory(host)? =>
        {
            let first =
                sources.expanded.first().map(|path| path.display().to_string()).unwrap_or_default();
            PathBuf::from(format!("{first}.{}", sources.format.word()))
        }
        None => {
            return Err(ModuleError::failed(
                "Error, must specify \"dest\" when archiving multiple files or trees",
            ));
        }
    };
    let CollectedMembers { members, skipped } = sources.collect_members(args, &dest, host)?;
    let dest_exists = host.files().stat_followed(&dest)?.is_some();
    if args.remove {
        sources.require_removable(&dest, host)?;
    }
    // If an earlier run archived and removed the files, the leftover directories must not replace
    // the archive.
    let already_archived = args.remove
        && dest_exists
        && members.iter().all(|(_, member)| member.kind == Kind::Directory);
    if !sources.included.is_empty() && !already_archived {
        let content = desired_archive_bytes(&sources, &members, &dest, host)?;
        host.write_file(&dest, Content::of(content), args.desired(), false, None)?;
        if args.remove {
            remove::remove_archived(&sources.included, &members, &skipped, host)?;
        }
    } else if dest_exists {
        host.files().converge(&dest, &args.desired())?;
    }
    let list =
        |paths: &[PathBuf]| Value::list(paths.iter().map(|path| Value::from(display_path(path))));
    let state = match (sources.included.is_empty(), dest_exists) {
        (true, false) => "absent",
        // The sources are gone, so detect the state from the file itself.
        (true, true) => match unpack(
            host.files().read_large(&dest)?.unwrap_or_default(),
            &dest.display().to_string(),
            host,
        ) {
            Ok(Unpacked::Archive(_)) => "archive",
            _ => "compress",
        },
        (false, _) if !sources.missing.is_empty() => "incomplete",
        (false, _) if sources.compress_only => "compress",
        (false, _) => "archive",
    };
    // Like Ansible, do not list the directories of a zip archive.
    let listed_members = members.iter().filter(|(_, member)| {
        sources.format != OutputFormat::Zip || member.kind != Kind::Directory
    });
    let archived: Vec<PathBuf> = listed_members.map(|(path, _)| path.clone()).collect();
    let outcome = Outcome::new()
        .with("archived", list(&archived))
        .with("arcroot", String::from_utf8_lossy(&sources.root).into_owned())
        .with("dest", dest.display().to_string())
        .with("dest_state", state)
        .with("expanded_paths", list(&sources.expanded))
        .with("expanded_exclude_paths", list(&sources.excluded))
        .with("missing", list(&sources.missing));
    if sources.included.is_empty() && !dest_exists {
        Ok(outcome)
    } else {
        host.with_path_info(&dest, outcome)
    }
}

impl Sources {
    /// Expands the task's path patterns and sorts the results into existing, missing and excluded
    /// paths. Fails if no path results, unless the archive exists already.
    fn from_args(args: &Args, host: &mut Host) -> Result<Sources, ModuleError> {
        let mut sources = Sources {
            format: args.format,
            expanded: Vec::new(),
            excluded: expand_globs(&args.exclude_path, host)?,
            included: Vec::new(),
            missing: Vec::new(),
            root: Vec::new(),
            compress_only: false,
        };
        sources.expanded = expand_globs(&args.path, host)?;
        if let Some(dest) = &args.dest {
            // Do not let a pattern match the archive from an earlier run.
            let resolved_dest = host.files().resolve_symlinks(dest)?;
            for path in std::mem::take(&mut sources.expanded) {
                let is_named = args.path.contains(&path);
                if is_named
                    || path.file_name() != resolved_dest.file_name()
                    || host.files().resolve_symlinks(&path)? != resolved_dest
                {
                    sources.expanded.push(path);
                }
            }
            if sources.expanded.is_empty() && host.files().stat(&resolved_dest)?.is_some() {
                return Ok(sources);
            }
        }
        if sources.expanded.is_empty() {
            let patterns: Vec<String> =
                args.path.iter().map(|path| path.display().to_string()).collect();
            let failure =
                Failure::new(format!("Error, no source paths were found: {}", patterns.join(", ")));
            return Err(failure.with("expanded_paths", Value::list([])).into());
        }
        for path in sources.expanded.clone() {
            if sources.excluded.contains(&path) {
                continue;
            }
            match host.files().stat(&without_trailing_slash(&path))? {
                Some(_) => sources.included.push(path),
                None => sources.missing.push(path),
            }
        }
        sources.root = common_parent(&sources.expanded);
        let has_multiple_sources = args.path.len() > 1
            || sources.expanded.len() > 1
            || args.path.iter().any(|path| is_pattern(path));
        let needs_archive = matches!(sources.format, OutputFormat::Tar | OutputFormat::Zip)
            || args.force_archive
            || has_multiple_sources;
        sources.compress_only = !needs_archive && !sources.has_directory(host)?;
        Ok(sources)
    }

    fn has_directory(&self, host: &mut Host) -> Result<bool, ModuleError> {
        for target in &self.included {
            if host
                .files()
                .stat_followed(target)?
                .is_some_and(|stat| stat.kind == FileKind::Directory)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Collects the members, each with its path on the host. A directory is a member only if it is
    /// inside one of the included paths.
    fn collect_members(
        &self,
        args: &Args,
        dest: &Path,
        host: &mut Host,
    ) -> Result<CollectedMembers, ModuleError> {
        let mut collected = CollectedMembers::default();
        let dest = host.files().resolve_symlinks(dest)?;
        for target in &self.included {
            let descendants = match host.files().stat_followed(target)? {
                Some(stat) if stat.kind == FileKind::Directory => list_recursively(target, host)?,
                _ => vec![target.clone()],
            };
            for path in descendants {
                let bytes = path.as_os_str().as_bytes();
                let name = bytes.strip_prefix(self.root.as_slice()).unwrap_or(bytes);
                let name = Path::new(OsStr::from_bytes(
                    &name[name.iter().take_while(|byte| **byte == b'/').count()..],
                ));
                let text = name.to_string_lossy();
                let is_dest = path.file_name() == dest.file_name()
                    && host.files().resolve_symlinks(&path)? == dest;
                let wanted = !is_dest
                    && !args
                        .exclusion_patterns
                        .iter()
                        .any(|pattern| wildcard::matches(pattern, &text));
                match if wanted {
                    read_member(
                        self.format == OutputFormat::Zip || self.compress_only,
                        &path,
                        name,
                        host,
                    )?
                } else {
                    None
                } {
                    Some(member) => collected.members.push((path, member)),
                    None => drop(collected.skipped.insert(path)),
                }
            }
        }
        Ok(collected)
    }

    /// Refuses to remove a directory that contains the archive or a mount point.
    fn require_removable(&self, dest: &Path, host: &mut Host) -> Result<(), ModuleError> {
        let dest = host.files().resolve_symlinks(dest)?;
        for target in self.included.iter().map(|target| without_trailing_slash(target)) {
            let resolved_target = match (target.parent(), target.file_name()) {
                (Some(parent), Some(name)) => host.files().resolve_symlinks(parent)?.join(name),
                _ => host.files().resolve_symlinks(&target)?,
            };
            let is_dir = host
                .files()
                .stat(&resolved_target)?
                .is_some_and(|stat| stat.kind == FileKind::Directory);
            if !is_dir
                && host
                    .files()
                    .stat_followed(&resolved_target)?
                    .is_some_and(|stat| stat.kind == FileKind::Directory)
            {
                let message = format!(
                    "{} is a symlink to a directory: `remove` would delete only the symlink",
                    display_path(&target)
                );
                return Err(Failure::new(message)
                    .hint("give the path of the directory itself")
                    .into());
            }
            // The same directory can be visible at several paths.
            if dest.starts_with(&resolved_target)
                || is_dir
                    && dest.ancestors().any(|ancestor| is_same_file(ancestor, &resolved_target))
            {
                let message = format!(
                    "the archive {} would be inside {}, which `remove` deletes",
                    dest.display(),
                    display_path(&target)
                );
                return Err(Failure::new(message)
                    .hint("choose another `dest`, or omit `remove`")
                    .into());
            }
            host.files().require_no_mounts(&target)?;
        }
        Ok(())
    }
}

/// The paths examined for an archive.
#[derive(Debug, Default)]
struct CollectedMembers {
    /// The members, each with its path on the host.
    members: Vec<(PathBuf, Member)>,
    /// The skipped paths: excluded by the task, or sockets and devices.
    skipped: HashSet<PathBuf>,
}

/// Strips trailing slashes, so that the path names a symlink itself and not its target.
fn without_trailing_slash(path: &Path) -> PathBuf {
    path.components().collect()
}

fn is_pattern(path: &Path) -> bool {
    path.to_string_lossy().contains(['*', '?'])
}

/// Expands the glob patterns among `paths`; other paths are returned as they are.
fn expand_globs(paths: &[PathBuf], host: &mut Host) -> Result<Vec<PathBuf>, ModuleError> {
    let mut expanded = Vec::new();
    for path in paths {
        match is_pattern(path) {
            true => expanded.extend(expand_glob(host, path)?),
            false => expanded.push(path.clone()),
        }
    }
    Ok(expanded)
}

/// Returns the deepest parent directory that all `paths` share, with a trailing slash; empty if
/// there is none.
fn common_parent(paths: &[PathBuf]) -> Vec<u8> {
    let dir = |path: &'_ PathBuf| {
        let bytes = path.as_os_str().as_bytes();
        Some(bytes[..=bytes.iter().rposition(|byte| *byte == b'/')?].to_vec())
    };
    let dirs: Vec<Vec<u8>> = paths.iter().filter_map(dir).collect();
    let Some(first) = dirs.first() else { return Vec::new() };
    let common_prefix_len =
        |other: &Vec<u8>| first.iter().zip(other).take_while(|(left, right)| left == right).count();
    let common = dirs.iter().map(common_prefix_len).min().unwrap_or(0);
    let end = first[..common].iter().rposition(|byte| *byte == b'/').map_or(0, |at| at + 1);
    first[..end].to_vec()
}

/// Lists all paths under a directory recursively, each directory before its content, without
/// following symlinks.
pub(super) fn list_recursively(dir: &Path, host: &mut Host) -> Result<Vec<PathBuf>, ModuleError> {
    let mut paths = Vec::new();
    for name in host.files().entry_names(dir)?.unwrap_or_default() {
        let path = dir.join(name);
        let is_dir = host.files().stat(&path)?.is_some_and(|stat| stat.kind == FileKind::Directory);
        paths.push(path.clone());
        if is_dir {
            paths.extend(list_recursively(&path, host)?);
        }
    }
    Ok(paths)
}

/// Reads `path` as the archive member `name`; with `follow_links`, a symlink to a file is
/// dereferenced. `None` for sockets, devices and missing paths.
fn read_member(
    follow_links: bool,
    path: &Path,
    name: &Path,
    host: &mut Host,
) -> Result<Option<Member>, ModuleError> {
    let stat =
        if follow_links { host.files().stat_followed(path)? } else { host.files().stat(path)? };
    // A symlink to a directory is not traversed, so store the symlink itself.
    let stat = match stat {
        Some(stat) if follow_links && stat.kind == FileKind::Directory => {
            host.files().stat(path)?
        }
        stat => stat,
    };
    let Some(stat) = stat else { return Ok(None) };
    let vanished_error =
        || Failure::new(format!("{} cannot be read: it no longer exists", path.display()));
    let kind = match stat.kind {
        FileKind::File => Kind::File(host.files().read_large(path)?.ok_or_else(vanished_error)?),
        FileKind::Directory => Kind::Directory,
        FileKind::Link => Kind::Link(stat.target.clone().unwrap_or_default()),
        _ => return Ok(None),
    };
    let owner = member_owner(&stat, host)?;
    Ok(Some(Member {
        path: name.to_path_buf(),
        kind,
        mode: stat.mode & 0o7777,
        owner: Some(owner),
        modified: Some(stat.times.1.floor()),
    }))
}

fn member_owner(stat: &Stat, host: &mut Host) -> Result<Owner, ModuleError> {
    Ok(Owner {
        user: host.user_name(stat.uid)?.unwrap_or_default(),
        uid: stat.uid.into(),
        group: host.group_name(stat.gid)?.unwrap_or_default(),
        gid: stat.gid.into(),
    })
}

/// Returns the desired content of `dest`: its current bytes if it already has the same members,
/// otherwise a newly packed archive.
fn desired_archive_bytes(
    sources: &Sources,
    members: &[(PathBuf, Member)],
    dest: &Path,
    host: &mut Host,
) -> Result<LargeContent, ModuleError> {
    let existing = match host.files().stat_followed(dest)? {
        Some(stat) if stat.kind == FileKind::File => host.files().read_large(dest)?,
        _ => None,
    };
    let members: Vec<&Member> = members.iter().map(|(_, member)| member).collect();
    if let Some(existing) = existing
        // A file that cannot be unpacked is simply replaced.
        && let Ok(old) = unpack(existing.clone(), &dest.display().to_string(), host)
        && has_same_members(sources, &members, &old)
    {
        return Ok(existing);
    }
    if sources.compress_only {
        let content = members.iter().find_map(|member| {
            if let Kind::File(content) = &member.kind { Some(content.clone()) } else { None }
        });
        return compress(sources.format, content.unwrap_or_default());
    }
    match sources.format {
        OutputFormat::Zip => build_zip(&members, host).map(LargeContent::from),
        format => {
            let tar = build_tar(&members)
                .map_err(|e| Failure::new(format!("cannot pack {}: {e}", dest.display())))?;
            compress(format, tar)
        }
    }
}

/// Returns true if the existing archive `old` holds exactly these members, in the wanted archive
/// format.
fn has_same_members(sources: &Sources, members: &[&Member], old: &Unpacked) -> bool {
    let old = match old {
        Unpacked::File(content) => {
            return sources.compress_only
                && matches!(members, [Member { kind: Kind::File(new), .. }] if new == content);
        }
        Unpacked::Archive(old) => old,
    };
    let handler = match sources.format {
        OutputFormat::Gz => "TgzArchive",
        OutputFormat::Xz => "TarXzArchive",
        OutputFormat::Bz2 => "TarBzipArchive",
        OutputFormat::Zstd => "TarZstdArchive",
        OutputFormat::Tar => "TarArchive",
        OutputFormat::Zip => "ZipArchive",
    };
    // Zip archives store neither owners nor exact times.
    let members_match = |left: &Member, right: &Member| {
        let metadata_matches = sources.format == OutputFormat::Zip
            || left.owner == right.owner
                && left.modified.map(f64::floor) == right.modified.map(f64::floor)
                && left.mode == right.mode;
        left.path == right.path && left.kind == right.kind && metadata_matches
    };
    let mut new_members: Vec<&Member> = members.to_vec();
    let mut old_members: Vec<&Member> = old.members.iter().collect();
    new_members.sort_by(|a, b| a.path.cmp(&b.path));
    old_members.sort_by(|a, b| a.path.cmp(&b.path));
    !sources.compress_only
        && old.handler == handler
        && new_members.len() == old_members.len()
        && new_members.iter().zip(old_members).all(|(left, right)| members_match(left, right))
}

#[cfg(test)]
mod tests;
