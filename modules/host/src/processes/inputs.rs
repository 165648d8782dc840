//! Decides whether a command that a plan has run outside the sandbox will print the same in the
//! apply. Its inputs are known only if its words name them all. Any other command may read anything.

use super::{effects, shell_words};
use crate::Host;
use crate::overlay::Overlay;
use crate::overlay::creators::HostObject;
use crate::overlay::footprint::Read;
use crate::overlay::influence::Extent;
use formats::command_line::is_volatile;
use formats::program_path::program_name;
use protocol::arguments::FromValue;
use protocol::outcome::ModuleError;
use protocol::value::Map;
use std::path::{Path, PathBuf};

/// Programs whose inputs are known, with the paths that they read besides their arguments.
const KNOWN_INPUTS: [(&str, &[&str]); 8] = [
    (
        "[ awk basename cat cmp cut diff dirname du echo egrep false fgrep find grep head jq ls md5sum printf \
         pwd readlink realpath sed sha1sum sha256sum sha512sum sort stat tac tail test tr true wc zcat",
        &[],
    ),
    ("dpkg dpkg-query rpm", &["/etc/dpkg", "/usr/lib/sysimage", "/var/lib/dpkg", "/var/lib/rpm"]),
    ("apt apt-cache apt-mark", &["/etc/apt", "/var/lib/apt", "/var/lib/dpkg"]),
    ("groups id whoami", &["/etc/group", "/etc/nsswitch.conf", "/etc/passwd"]),
    (
        "systemctl",
        &["/etc/init.d", "/etc/systemd", "/lib/systemd", "/run/systemd", "/usr/lib/systemd"],
    ),
    ("hostname", &["/etc/hosts", "/etc/resolv.conf", "/proc/sys/kernel/hostname"]),
    ("nproc uname", &["/proc/sys/kernel/hostname"]),
    ("sysctl", &["/proc/sys"]),
];

/// The kernel's limit for the links in one path.
const MAX_LINKS: usize = 40;

impl Host {
    /// Returns true if the command `line` of a task with these arguments may print different output
    /// after the changes in `plan`.
    pub fn may_output_differ(&self, plan: &Overlay, line: &str, args: &Map) -> bool {
        let is_changed = |path: &PathBuf| {
            let entries = path.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
            let links = entries.filter(|entry| entry.is_symlink());
            let mut paths = links.chain([path.clone()]).flat_map(|path| resolution_steps(&path));
            paths.any(|(path, extent)| plan.may_affect(Read::Input(&path, extent)).is_some())
        };
        let may_read_change =
            || self.command_inputs(line, args).is_none_or(|inputs| inputs.iter().any(is_changed));
        is_volatile(line)
            || !plan.influences_nothing()
                && (plan.may_change_anything() || plan.installs_packages() || may_read_change())
    }

    /// Returns the paths at or below which a command may read, or `None` if they are unknown.
    fn command_inputs(&self, line: &str, args: &Map) -> Option<Vec<PathBuf>> {
        let parse_chdir = || args.get("chdir").map(PathBuf::from_value).transpose();
        let chdir = self.path_expansion().in_scope(parse_chdir).ok()?;
        let directory = self.working_directory(chdir.as_deref());
        let search_path = self.env_var("PATH").unwrap_or_default();
        let mut inputs = Vec::new();
        for command in effects::read_only_commands(&shell_words::split(line).ok()?)? {
            let (program, words) = command.split_first()?;
            let name = program_name(program);
            let (_, implied) = KNOWN_INPUTS
                .iter()
                .find(|(names, _)| names.split(' ').any(|known| known == name))?;
            inputs.extend(implied.iter().map(PathBuf::from));
            inputs.extend(search_path.split(':').map(|at| directory.join(at).join(program)));
            let is_recursive = |word: &String| word.starts_with('-') && word.contains(['r', 'R']);
            let lists_directory = matches!(name, "du" | "find" | "ls")
                || name.ends_with("grep") && words.iter().any(is_recursive);
            if lists_directory && !words.last().is_some_and(|word| word.starts_with(['/', '~'])) {
                inputs.push(directory.clone());
            }
            // An option's value may be a path, as in `--file=/a` and `-f/a`.
            let values = words.iter().filter_map(|word| match word.split_once('=') {
                Some((_, value)) if word.starts_with('-') => Some(value),
                _ if word.starts_with('-') => word.find('/').map(|at| &word[at..]),
                _ => Some(word.as_str()),
            });
            for value in values.filter(|value| !value.is_empty()) {
                let path = self.expand_home(value);
                let is_pattern = |part: &std::path::Component<'_>| {
                    part.as_os_str().to_string_lossy().contains(['*', '?', '[', '{'])
                };
                let literal: PathBuf = path.components().take_while(|at| !is_pattern(at)).collect();
                inputs.push(directory.join(literal));
            }
        }
        Some(inputs)
    }

    /// Checks that an external program sees the same files below `path` now as it will during the
    /// apply.
    ///
    /// # Errors
    /// Returns `ModuleError::Unknown` in a plan whose earlier tasks change something there.
    pub fn require_unaffected_by_plan(&self, path: &Path) -> Result<(), ModuleError> {
        if !self.live && is_affected_path(&self.overlay, path) {
            return Err(ModuleError::Unknown(format!("earlier tasks change {}", path.display())));
        }
        Ok(())
    }
}

/// Returns the links that an absolute path leads through, followed by the resolved path.
fn resolution_steps(path: &Path) -> Vec<(PathBuf, Extent)> {
    let (mut steps, mut resolved) = (Vec::new(), PathBuf::new());
    let mut remaining: Vec<_> = path.iter().rev().map(ToOwned::to_owned).collect();
    while let Some(part) = remaining.pop() {
        if part == ".." {
            resolved.pop();
        } else if part != "." {
            resolved.push(part);
            if let Some(target) = resolved.read_link().ok().filter(|_| steps.len() < MAX_LINKS) {
                steps.push((resolved.clone(), Extent::Path));
                resolved.pop();
                remaining.extend(target.iter().rev().map(ToOwned::to_owned));
            }
        }
    }
    steps.push((resolved, Extent::Tree));
    steps
}

/// Returns true if a plan changes a path or anything below it, or may create it. A glob is treated
/// as its parent directory.
fn is_affected_path(plan: &Overlay, path: &Path) -> bool {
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
            plan.may_affect(Read::Entries(&path)).is_some()
        } else {
            !path.exists() && plan.possible_creator_of(HostObject::Path(&path)).is_some()
        }
    };
    plan.unknown_content.contains_key(&path)
        || path.ancestors().any(|ancestor| matches!(plan.nodes.get(ancestor), Some(None)))
        || has_changes_below()
        || may_be_created()
}
