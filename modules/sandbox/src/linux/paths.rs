//! Resolves a traced thread's paths as the kernel does, and records what the results depend on.

use super::tracee::Tracee;
use crate::{Access, Hindrance};
use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::Metadata;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// The kernel's limit for the links in one path.
const MAX_LINKS: usize = 40;
const MAX_RECORDED_PATHS: usize = 100_000;

/// The entries of another process that Landlock does not hide.
const PUBLIC_PROCESS_ENTRIES: [&str; 5] = ["cgroup", "cmdline", "comm", "mountinfo", "mounts"];

pub(super) const OTHER_PROCESS: Hindrance = Hindrance::Action("inspect another process");

/// What a path refers to.
pub(super) struct Target {
    /// The absolute path, without links.
    pub(super) path: PathBuf,
    /// `None` if the path does not exist.
    pub(super) metadata: Option<Metadata>,
    /// True for one of the command's own pipes or sockets, as `/dev/stdout` is.
    pub(super) is_own_stream: bool,
}

/// The paths that a command has read.
#[derive(Default)]
pub(super) struct Reads(pub(super) BTreeMap<PathBuf, Access>);

impl Reads {
    /// Records an access to a resolved path.
    pub(super) fn record(&mut self, path: &Path, access: Access) -> Result<(), Hindrance> {
        let path = match process_entry(path) {
            Some((process, entry)) if process.is_traced() => Path::new("/proc/self").join(entry),
            _ => path.to_path_buf(),
        };
        let recorded = self.0.entry(path).or_insert(access);
        *recorded = access.max(*recorded);
        if self.0.len() > MAX_RECORDED_PATHS {
            return Err(Hindrance::Limit("path count"));
        }
        Ok(())
    }

    /// Resolves `name` against the thread's descriptor `directory`, and records the links on the
    /// way. An empty name refers to the descriptor itself.
    pub(super) fn resolve(
        &mut self,
        tracee: Tracee,
        directory: i32,
        name: &[u8],
        follows_last_link: bool,
    ) -> Result<Target, Hindrance> {
        let mut path = match (name.first(), directory) {
            (Some(b'/'), _) => PathBuf::from("/"),
            (_, libc::AT_FDCWD) => tracee.entry("cwd").read_link().or(Err(Hindrance::Opaque))?,
            _ => match tracee.entry(&format!("fd/{directory}")).read_link() {
                // The file may have no name any more.
                Ok(path) if path.is_absolute() && name.is_empty() => {
                    let metadata = tracee.entry(&format!("fd/{directory}")).metadata().ok();
                    return Ok(Target { path, metadata, is_own_stream: false });
                }
                Ok(path) if path.is_absolute() => path,
                Ok(_) => return Ok(own_stream(tracee.entry("fd"))),
                // The descriptor is not open, so the call fails.
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                    return Ok(own_stream(tracee.entry("fd")));
                }
                Err(_) => return Err(Hindrance::Opaque),
            },
        };
        let (mut remaining, mut link_count) = (reversed_parts(name), 0);
        while let Some(part) = remaining.pop() {
            if part == ".." {
                self.record(&path, Access::Metadata)?;
                path.pop();
            } else if part != "." {
                path.push(part);
                require_visible(&path)?;
                if remaining.is_empty() && !follows_last_link {
                    break;
                }
                let Some(target) = link_target(tracee, &path) else { continue };
                if process_entry(&path).is_some() && target.is_relative() {
                    return Ok(own_stream(path));
                }
                self.record(&path, Access::Metadata)?;
                link_count += 1;
                if link_count > MAX_LINKS {
                    break;
                }
                path.pop();
                if target.is_absolute() {
                    path = "/".into();
                }
                remaining.extend(reversed_parts(target.as_os_str().as_bytes()));
            }
        }
        Ok(Target { metadata: path.symlink_metadata().ok(), path, is_own_stream: false })
    }
}

fn own_stream(path: PathBuf) -> Target {
    Target { path, metadata: None, is_own_stream: true }
}

/// Returns the parts of a path, last first. A trailing slash counts as `.`, because it makes the
/// kernel follow a link.
fn reversed_parts(path: &[u8]) -> Vec<OsString> {
    let trailing = path.ends_with(b"/").then_some(&b"."[..]);
    let parts = path.rsplit(|byte| *byte == b'/').filter(|part| !part.is_empty());
    trailing.into_iter().chain(parts).map(|part| OsStr::from_bytes(part).to_owned()).collect()
}

/// Returns the target that a link has for the traced thread, or `None` if the path is not a link.
fn link_target(tracee: Tracee, path: &Path) -> Option<PathBuf> {
    if path == Path::new("/proc/self") || path == Path::new("/proc/thread-self") {
        return Some(tracee.0.to_string().into());
    }
    path.read_link().ok()
}

/// Splits a path in a process's directory in `/proc` into the process and the rest.
fn process_entry(path: &Path) -> Option<(Tracee, &Path)> {
    let mut parts = path.strip_prefix("/proc").ok()?.components();
    let id = parts.next()?.as_os_str().to_str()?.parse().ok()?;
    Some((Tracee(id), parts.as_path()))
}

/// Fails for the entries of other processes, which would look different outside the sandbox.
fn require_visible(path: &Path) -> Result<(), Hindrance> {
    let is_public = |entry: &Path| {
        entry.as_os_str().is_empty()
            || PUBLIC_PROCESS_ENTRIES.iter().any(|name| entry == Path::new(name))
    };
    match process_entry(path) {
        Some((process, entry)) if !is_public(entry) && !process.is_traced() => Err(OTHER_PROCESS),
        _ => Ok(()),
    }
}
