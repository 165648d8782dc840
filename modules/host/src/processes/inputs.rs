//! Estimates what the output of a command line depends on, from its words. A plan that runs a
//! command uses this to decide whether the apply will get the same output.

use crate::Host;
use crate::overlay::Overlay;
use crate::overlay::creators::HostObject;
use formats::command_line::{candidate_names, is_volatile};
use formats::program_path::program_name;
use protocol::outcome::ModuleError;
use protocol::value::Map;
use std::path::{Path, PathBuf};

/// Programs that report on the system, with the kinds of planned changes that affect their output.
const SYSTEM_QUERIES: [(&[&str], &[&str]); 5] = [
    (
        &[
            "apk",
            "apt",
            "apt-cache",
            "apt-mark",
            "dnf",
            "dpkg",
            "dpkg-query",
            "pacman",
            "rpm",
            "yum",
            "zypper",
        ],
        &["package", "package lists"],
    ),
    (&["netstat", "pgrep", "pidof", "ps", "service", "ss", "systemctl"], &["package", "unit"]),
    (
        &["/etc/group", "/etc/passwd", "/etc/shadow", "chage", "getent", "groups", "id"],
        &["user", "group", "package"],
    ),
    (&["/proc/mounts", "findmnt", "lsblk", "mount", "mountpoint"], &["mount"]),
    (&["hostname", "hostnamectl"], &["hostname"]),
];

impl Host {
    /// Returns true if the command `line` of a task with these arguments may print different output
    /// after the changes in `plan`.
    pub fn may_output_differ(&self, plan: &Overlay, line: &str, args: &Map) -> bool {
        let directory = args.get("chdir").map(|directory| self.expand_home(&directory.to_string()));
        let search_path: Vec<PathBuf> =
            self.env_var("PATH").unwrap_or_default().split(':').map(PathBuf::from).collect();
        let is_planned_program = |name: &str| {
            let is_missing = || !search_path.iter().any(|directory| directory.join(name).exists());
            search_path.iter().any(|directory| plan.nodes.contains_key(&directory.join(name)))
                || plan.package_providing(HostObject::Program(name)).is_some() && is_missing()
        };
        let is_affected = |word: &str| {
            let name = program_name(word);
            let queries_changed_state = |(programs, kinds): &(&[&str], &[&str])| {
                programs.contains(&name)
                    && kinds.iter().any(|kind| plan.states_of(kind).next().is_some())
            };
            let path = if word.starts_with(['/', '~']) {
                Some(self.expand_home(word))
            } else {
                directory.as_ref().map(|d| d.join(word))
            };
            SYSTEM_QUERIES.iter().any(queries_changed_state)
                || path.is_some_and(|path| {
                    is_affected_path(plan, &path, word != "/" || line.contains("find"))
                })
                || !word.contains('/')
                    && (is_planned_program(word)
                        || plan.states.keys().any(|(_, planned)| planned == word))
        };
        is_volatile(line) || candidate_names(line).any(is_affected) || plan.ran_same_program(line)
    }

    /// Checks that an external program sees the same files below `path` now as it will during the
    /// apply.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` in a plan whose earlier tasks change something there.
    pub fn require_unaffected_by_plan(&self, path: &Path) -> Result<(), ModuleError> {
        if !self.live && is_affected_path(&self.overlay, path, true) {
            return Err(ModuleError::Unknown(format!("earlier tasks change {}", path.display())));
        }
        Ok(())
    }
}

/// Returns true if a plan changes a path or may create it. If `recursive` is true, changes below it
/// count too. A glob is treated as its parent directory.
fn is_affected_path(plan: &Overlay, path: &Path, recursive: bool) -> bool {
    let path: PathBuf = path
        .components()
        .take_while(|part| !part.as_os_str().to_string_lossy().contains(['*', '?', '[']))
        .collect();
    // The overlay is keyed by resolved paths.
    let path = path
        .ancestors()
        .find_map(|ancestor| {
            Some(ancestor.canonicalize().ok()?.join(path.strip_prefix(ancestor).ok()?))
        })
        .unwrap_or(path);
    let has_changes_below = || {
        plan.nodes
            .range(path.clone()..)
            .next()
            .is_some_and(|(changed, _)| changed.starts_with(&path))
    };
    let may_be_created = || {
        if path.is_dir() {
            plan.creator_of_entries(&path).is_some()
        } else {
            !path.exists() && plan.plausible_creator_of(&path).is_some()
        }
    };
    plan.unknown_content.contains_key(&path)
        || path.ancestors().any(|ancestor| matches!(plan.nodes.get(ancestor), Some(None)))
        || recursive && (has_changes_below() || may_be_created())
}
