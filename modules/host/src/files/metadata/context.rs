//! The SELinux context of a path: what it is, what a task declares, and what a new path gets.

use super::{Creation, xattrs};
use crate::files::perform::{FileStep, StepAction};
use crate::files::{FileKind, Files, Stat, display_path, encoding};
use crate::{Command, Host, selinux};
use protocol::change::Change;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The parts of a context, as arguments and as fields of a change.
pub(crate) const PART_NAMES: [&str; 4] = ["seuser", "serole", "setype", "selevel"];
const LEVEL: usize = 3;
/// As the value of a part, selects the policy's value for the path.
const POLICY_DEFAULT: &str = "_default";

/// An SELinux user, role, type and level. A part is `None` if it is undeclared or unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SecurityContext(pub(crate) [Option<String>; 4]);

impl SecurityContext {
    /// Reads `seuser`, `serole`, `setype` and `selevel`. Returns `None` if a task has none of them,
    /// or the host has no SELinux.
    pub fn from_arguments(args: &Map) -> Option<SecurityContext> {
        if !selinux::is_enabled() {
            return None;
        }
        let mut parts = PART_NAMES.map(|name| {
            let value = args.get(name).filter(|value| !matches!(value, Value::Null))?;
            Some(value.reveal().to_string())
        });
        parts[LEVEL].take_if(|_| !selinux::has_levels());
        Some(SecurityContext(parts)).filter(|context| context.parts().next().is_some())
    }

    pub(crate) fn parse(text: &str) -> SecurityContext {
        // The level may itself contain colons.
        let mut parts = text.splitn(4, ':').map(str::to_owned);
        SecurityContext(std::array::from_fn(|_| parts.next()))
    }

    /// Returns the parts that have a value.
    pub fn parts(&self) -> impl Iterator<Item = &str> {
        self.0.iter().flatten().map(String::as_str)
    }

    /// Returns, for each part, whether it has a value.
    pub(crate) fn mask(&self) -> [bool; 4] {
        self.0.each_ref().map(Option::is_some)
    }

    /// Keeps the parts that `mask` selects.
    pub(crate) fn select(&self, mask: [bool; 4]) -> SecurityContext {
        SecurityContext(std::array::from_fn(|at| self.0[at].clone().filter(|_| mask[at])))
    }

    /// Takes the missing parts from `other`.
    pub(crate) fn or(&self, other: &SecurityContext) -> SecurityContext {
        SecurityContext(std::array::from_fn(|at| self.0[at].clone().or(other.0[at].clone())))
    }

    /// Formats the context, unless a part is missing.
    pub(crate) fn to_text(&self) -> Option<String> {
        let is_complete = self.0[..LEVEL].iter().all(Option::is_some)
            && (self.0[LEVEL].is_some() || !selinux::has_levels());
        is_complete.then(|| self.parts().collect::<Vec<_>>().join(":"))
    }
}

/// The last result of `matchpathcon`, which a change needs several times.
struct LastLookup {
    path: PathBuf,
    kind: FileKind,
    context: SecurityContext,
}

/// What a task's arguments mean for one path.
#[derive(Default)]
struct WantedContext {
    known: SecurityContext,
    /// The parts that depend on a policy that the plan changes.
    pending: [bool; 4],
}

impl Host {
    /// Returns true if SELinux is enabled, and the task declares a part of the context.
    pub fn declares_context(&self) -> bool {
        self.metadata().context.parts().next().is_some()
    }
}

impl Files<'_> {
    /// Returns an existing path's context. Of a path that the plan creates, only the declared parts
    /// are known.
    pub(crate) fn context_of(&self, resolved: &Path, stat: &Stat) -> SecurityContext {
        match self.host.overlay.contexts.get(resolved) {
            Some(planned) => SecurityContext(planned.clone()),
            None if stat.inode == 0 => SecurityContext::default(),
            None => xattrs::read_label(resolved)
                .map_or_else(SecurityContext::default, |label| SecurityContext::parse(&label)),
        }
    }

    /// Returns the policy's context for a path, which is empty if the policy has none.
    fn policy_context(
        &mut self,
        resolved: &Path,
        kind: FileKind,
    ) -> Result<SecurityContext, ModuleError> {
        if let Some(last) = self.host.memory.module_run.get::<LastLookup>()
            && (last.path.as_path(), last.kind) == (resolved, kind)
        {
            return Ok(last.context.clone());
        }
        let class = match kind {
            FileKind::File => "file",
            FileKind::Directory => "dir",
            FileKind::Link => "lnk_file",
            FileKind::CharDevice => "chr_file",
            FileKind::BlockDevice => "blk_file",
            FileKind::Fifo => "pipe",
            FileKind::Socket => "sock_file",
        };
        let path = encoding::decode_lossless(resolved.as_os_str().as_encoded_bytes());
        let command = Command::new(["matchpathcon", "-n", "-N", "-m", class, &path]);
        let output = self.host.query(&command)?;
        let output = output.require_success("cannot look up the default SELinux context")?;
        let context = match output.stdout_text().trim() {
            "<<none>>" => SecurityContext::default(),
            text => SecurityContext::parse(text),
        };
        let last = LastLookup { path: resolved.to_owned(), kind, context: context.clone() };
        self.host.memory.module_run.set(last);
        Ok(context)
    }

    /// Resolves the declared parts for a path whose context is `current`.
    fn wanted_context(
        &mut self,
        resolved: &Path,
        kind: FileKind,
        current: &SecurityContext,
    ) -> Result<WantedContext, ModuleError> {
        let declared = self.host.metadata().context.clone();
        if declared.or(current) == *current || selinux::has_single_context(resolved) {
            return Ok(WantedContext::default());
        }
        let is_default = declared.0.each_ref().map(|part| part.as_deref() == Some(POLICY_DEFAULT));
        let mut wanted = declared.select(is_default.map(|is_default| !is_default));
        let mut pending = [false; 4];
        let overlay = &self.host.overlay;
        if overlay.states_of(Kind::SelinuxFileContext.name()).next().is_some()
            || current.to_text().is_none() && overlay.installs_packages()
        {
            pending = is_default;
        } else if is_default.contains(&true) {
            wanted = wanted.or(&self.policy_context(resolved, kind)?.select(is_default));
        }
        // The kernel checks only complete contexts.
        let filler =
            SecurityContext::parse(&selinux::read("initial_contexts/file").unwrap_or_default());
        let complete = wanted.or(current).or(&filler).to_text();
        match complete.as_deref().map(selinux::canonical_context) {
            Some(Ok(canonical)) => {
                wanted = SecurityContext::parse(&canonical).select(wanted.mask())
            }
            // An earlier task may install the policy module that defines it.
            Some(Err(error))
                if error.kind() == ErrorKind::InvalidInput
                    && !self.host.earlier_tasks_may_fix() =>
            {
                let (parts, path) = (wanted.parts().collect::<Vec<_>>(), display_path(resolved));
                let message = format!("invalid selinux context for {path}: {}", parts.join(":"));
                return Err(Failure::new(message).hint("does the host's policy define it?").into());
            }
            _ => tracing::debug!("using an SELinux context that the kernel has not checked"),
        }
        Ok(WantedContext { known: wanted, pending })
    }

    /// Adds the declared parts that differ to a change.
    pub(super) fn with_context_fields(
        &mut self,
        mut change: Change,
        resolved: &Path,
        before: Option<&Stat>,
        kind: FileKind,
    ) -> Result<Change, ModuleError> {
        if !self.host.declares_context() {
            return Ok(change);
        }
        let current = before.map(|stat| self.context_of(resolved, stat)).unwrap_or_default();
        let wanted = self.wanted_context(resolved, kind, &current)?;
        let unknown = || Value::unknown(format!("the SELinux context of {}", resolved.display()));
        for (at, name) in PART_NAMES.into_iter().enumerate() {
            let new = match &wanted.known.0[at] {
                None if wanted.pending[at] => unknown(),
                Some(new) if current.0[at].as_ref() != Some(new) => Value::str(new),
                _ => continue,
            };
            let old = match &current.0[at] {
                None if before.is_some() && !self.host.live => unknown(),
                old => old.clone().into(),
            };
            change = change.field(name, old, new);
        }
        Ok(change)
    }

    /// Returns the kind of path that a step leaves, and its context unless it is new. Returns `None`
    /// if there is nothing to label.
    fn subject_of(
        &self,
        step: &FileStep,
    ) -> Result<Option<(FileKind, Option<SecurityContext>)>, ModuleError> {
        if !selinux::is_enabled() {
            return Ok(None);
        }
        let (path, kind) = match &step.operation {
            StepAction::Remove => return Ok(None),
            StepAction::Write(_) => (&step.resolved, Some(FileKind::File)),
            StepAction::MakeDirectory => (&step.resolved, Some(FileKind::Directory)),
            StepAction::MakeLink(_) => (&step.resolved, Some(FileKind::Link)),
            StepAction::MakeHardLink(source) => (source, None),
            StepAction::SetAttributes { .. } => (&step.resolved, None),
        };
        let old = self.stat_resolved(path)?.filter(|old| kind.is_none_or(|kind| kind == old.kind));
        Ok(Some(match old {
            Some(old) => (old.kind, Some(self.context_of(path, &old))),
            None => (kind.unwrap_or(FileKind::File), None),
        }))
    }

    /// Stores the context that a step leaves in the overlay. Call it before the step is stored.
    pub(in crate::files) fn plan_context(&mut self, step: &FileStep) -> Result<(), ModuleError> {
        let Some((kind, current)) = self.subject_of(step)? else { return Ok(()) };
        let current = current.unwrap_or_default();
        let wanted = self.wanted_context(&step.resolved, kind, &current)?;
        let planned =
            wanted.known.or(&current).select(wanted.pending.map(|is_pending| !is_pending));
        self.host.overlay.contexts.insert(step.resolved.clone(), planned.0);
        Ok(())
    }

    /// Returns the context that a live step sets, or `None` to leave that to the kernel.
    pub(super) fn context_for_step(
        &mut self,
        step: &FileStep,
    ) -> Result<Option<String>, ModuleError> {
        let Some((kind, current)) = self.subject_of(step)? else { return Ok(None) };
        let mut base = match current {
            Some(current) => current,
            None => self.initial_context(&step.resolved, kind)?,
        };
        if base.to_text().is_none() && self.host.declares_context() {
            base = inherited_context(&step.resolved, kind);
        }
        Ok(self.wanted_context(&step.resolved, kind, &base)?.known.or(&base).to_text())
    }

    /// Returns the context of a new path, which is empty if the kernel chooses the right one.
    pub(in crate::files) fn initial_context(
        &mut self,
        resolved: &Path,
        kind: FileKind,
    ) -> Result<SecurityContext, ModuleError> {
        if !selinux::is_enabled() || selinux::has_single_context(resolved) {
            return Ok(SecurityContext::default());
        }
        match (self.host.metadata().creation, kind) {
            (Creation::Labelled, _) | (Creation::Installed, FileKind::File) => {
                if self.host.has_program("matchpathcon") {
                    return self.policy_context(resolved, kind);
                }
                self.host.warn(
                    "new files get their directory's SELinux context, because `matchpathcon` is \
                     missing: install `libselinux-utils` or `selinux-utils`"
                        .to_owned(),
                );
                Ok(inherited_context(resolved, kind))
            }
            // The kernel sees only a temporary name, so it would miss the rules for this name.
            (Creation::Inherited, FileKind::File) => Ok(inherited_context(resolved, kind)),
            _ => Ok(SecurityContext::default()),
        }
    }
}

/// Returns the context that the kernel gives a new path, or else that of its directory.
fn inherited_context(resolved: &Path, kind: FileKind) -> SecurityContext {
    let Some(directory) = resolved.parent().and_then(xattrs::read_label) else {
        return SecurityContext::default();
    };
    let class = match kind {
        FileKind::Directory => "dir",
        FileKind::Link => "lnk_file",
        _ => "file",
    };
    let computed = selinux::inherited_context(resolved, class, &directory)
        .inspect_err(|error| tracing::debug!(%error, "cannot compute an SELinux context"));
    SecurityContext::parse(&computed.unwrap_or(directory))
}
