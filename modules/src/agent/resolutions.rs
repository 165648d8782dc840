//! Finds what the names in a planned task stand for on the host as it is, without the plan's changes.
#![expect(clippy::disallowed_methods, reason = "planned files must not affect the answer")]

use super::removal_size::{removed_directory, visit_files};
use host::Host;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::value::Value;
use protocol::wire::{FileSummary, Request, Resolution, Subject};
use std::collections::BTreeSet;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

static MACHINE: LazyLock<Vec<(Subject, Resolution)>> = LazyLock::new(|| {
    // Containers often have neither file, or an empty ID.
    let word = |path: &str, index: usize| {
        Some(std::fs::read_to_string(path).ok()?.split_whitespace().nth(index)?.to_owned())
    };
    let parts = [
        (Subject::MachineId, word("/etc/machine-id", 0)),
        (Subject::HostKey, word("/etc/ssh/ssh_host_ed25519_key.pub", 1)),
        (Subject::HostName, word("/proc/sys/kernel/hostname", 0)),
    ];
    parts.into_iter().filter_map(|(part, value)| Some((part, Resolution::new(value?)))).collect()
});

/// What a request contributes to its resolutions.
pub(super) struct Names {
    task_id: String,
    working_directory: Option<String>,
    /// The playbook's directory, on the controller.
    project: Option<PathBuf>,
}

impl Names {
    /// Returns `None` if the request asks for no resolutions.
    pub(super) fn of(request: &Request) -> Option<Names> {
        request.planning.reports_resolutions.then(|| Names {
            task_id: request.recording.task_id.clone(),
            working_directory: request.args.get("chdir").and_then(Value::as_str).map(str::to_owned),
            project: request.process.directory.clone(),
        })
    }

    /// Returns the resolutions if the request would make these changes.
    pub(super) fn resolve(&self, host: &Host, changes: &[Change]) -> Vec<(Subject, Resolution)> {
        let mut paths = BTreeSet::new();
        for change in changes.iter().filter(|change| change.kind.get().is_path()) {
            let path = Path::new(&change.name);
            paths.extend(path.parent());
            let follows_link = change.action != Action::Delete && change.kind.get() != Kind::Link;
            paths.extend((follows_link && path.is_symlink()).then_some(path));
        }
        let working_directory = self.working_directory.as_ref().filter(|_| !changes.is_empty());
        paths.extend(working_directory.map(Path::new));
        let project = self.project.as_deref();
        paths.retain(|path| path.is_absolute() || project.is_some());
        let real_paths = paths.into_iter().map(|path| {
            (
                Subject::RealPath(path.display().to_string()),
                Resolution::new(link_target(path, project)),
            )
        });
        let directories = changes.iter().filter_map(removed_directory).filter(|directory| {
            // Such a directory is meant to fill up again, like a cache.
            !host.has_task_removed(&self.task_id, Path::new(directory))
        });
        let files =
            directories.map(|it| (Subject::Files(it.to_owned()), list_files(Path::new(it))));
        MACHINE.iter().cloned().chain(real_paths).chain(files).collect()
    }
}

/// Returns where a path leads, or an empty string if it has no link. Each clone of the project is
/// somewhere else, so the way to the project is left out.
fn link_target(path: &Path, project: Option<&Path>) -> String {
    let base =
        project.filter(|it| path.is_relative() || path.starts_with(it)).unwrap_or(Path::new("/"));
    let (name, real_base) = (path.strip_prefix(base).unwrap_or(path), real_path(base));
    let real = real_path(&real_base.join(name));
    let real = real.strip_prefix(&real_base).unwrap_or(&real);
    if real == name { String::new() } else { real.display().to_string() }
}

/// Resolves the part of a path that exists.
fn real_path(path: &Path) -> PathBuf {
    let resolve = |ancestor: &Path| {
        Some(ancestor.canonicalize().ok()?.join(path.strip_prefix(ancestor).ok()?))
    };
    path.ancestors().find_map(resolve).unwrap_or_else(|| path.to_owned())
}

fn list_files(directory: &Path) -> Resolution {
    let (mut digest, mut files) = (0, FileSummary::default());
    // What cannot be listed cannot be removed either.
    visit_files(directory, None, |entry| {
        let path = entry.path();
        let name = path.strip_prefix(directory).unwrap_or(&path).as_os_str().as_bytes();
        // The order of the entries must not matter.
        digest ^= u128::from_str_radix(&formats::digest::content_hash(name)[..32], 16)
            .expect("a digest is hexadecimal");
        files.count += 1;
        if let Ok(stat) = entry.metadata() {
            let time = stat.ctime().saturating_mul(1_000_000_000).saturating_add(stat.ctime_nsec());
            files.last_change = files.last_change.max(time);
        }
    });
    Resolution { value: format!("{digest:x}"), files: Some(files) }
}
