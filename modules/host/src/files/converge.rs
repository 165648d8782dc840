//! Converges a path to its desired state: observes it, compares every attribute, records and
//! applies the differences, then verifies the result.

use super::perform::{Act, Step};
use super::system::{self, Attributes};
use super::{Content, Desired, Entry, FileKind, Files, Mode, Stat};
use crate::files::attributes::described::mode_text;
use crate::files::content::CoveredText;
use crate::files::content::wanted::{
    AS_DECLARED, SHOWN, Written, shown_bytes, shown_digest, shown_path, told_by_digest,
};
use crate::files::foresight::expected::Part;
use crate::formats::digest;
use crate::large_content::HELD;
use protocol::arguments::FromValue;
use protocol::change::{Action, Change, Partial};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::path::Path;

/// The chunk size for comparing large files.
const COMPARE_CHUNK_BYTES: usize = 1 << 20;

impl Files<'_> {
    /// Converges `path` to `desired`, and records a change with every attribute that differs.
    /// Returns true if anything differed.
    ///
    /// # Errors
    /// Fails on an I/O error, or with "did not converge" if something still differs after the
    /// change.
    pub fn converge(&mut self, path: &Path, desired: &Desired) -> Result<bool, ModuleError> {
        let steps = self.steps(path, desired)?;
        let differs = !steps.is_empty();
        self.host.track_path(path, desired)?;
        let much = steps
            .iter()
            .any(|step| matches!(&step.act, Act::Write(written) if written.size() > HELD as u64));
        if let Some((kind, absent)) = desired.entry.as_ref().and_then(Entry::declared) {
            self.host.declare(kind, shown_path(path), absent);
        }
        if matches!(desired.entry, Some(Entry::File(_))) && (desired.secret || self.host.secret) {
            self.host.hold_secret(path);
        }
        if differs {
            let follow = desired.follow
                && !matches!(desired.entry, Some(Entry::Absent | Entry::Link(_) | Entry::Hard(_)));
            self.mind_lure(path, follow, &steps)?;
            self.host.approve(steps.iter().map(|step| &step.change))?;
        }
        let parents = if matches!(desired.entry, Some(Entry::Directory)) {
            steps.len().saturating_sub(1)
        } else {
            0
        };
        for (number, step) in steps.into_iter().enumerate() {
            let by = self.brought_by(&step);
            // Keep an assumed parent out of the overlay, so that later tasks still allow for the
            // unknown entries that it may contain.
            let is_assumed_parent = number < parents && self.is_assumed(&step.at)?;
            if !is_assumed_parent {
                self.perform(&step)?;
            }
            self.host.track_path_change(&step.at, &step.change);
            let change = match by {
                Some(by) => self.marked(&step, by),
                None => step.change,
            };
            if !self.host.live {
                self.declare_attributes(&step.at, desired);
            }
            self.host.record_unchecked(change);
        }
        if !differs && let Some(change) = self.left_open(path, desired)? {
            self.host.record(change);
        }
        if differs && self.host.live {
            // Do not re-read large content that was just written.
            let attributes = much.then(|| Desired { entry: None, ..desired.clone() });
            self.require_converged(path, attributes.as_ref().unwrap_or(desired))?;
        }
        Ok(differs)
    }

    fn require_converged(&mut self, path: &Path, desired: &Desired) -> Result<(), ModuleError> {
        let steps = self.steps(path, desired)?;
        // Some file systems store times with a resolution of one or two seconds.
        let is_near = |field: &protocol::change::Field| match (
            f64::from_value(&field.before),
            f64::from_value(&field.after),
        ) {
            (Ok(before), Ok(after)) => {
                matches!(field.name.as_str(), "accessed" | "modified")
                    && (before - after).abs() < 2.5
            }
            _ => false,
        };
        let Some(left) = steps.into_iter().find(|step| !step.change.fields.iter().all(is_near))
        else {
            return Ok(());
        };
        let fields: Vec<String> = left.change.fields.iter().map(|f| f.name.clone()).collect();
        Err(Failure::new(format!("{} did not converge: after the change, {} still differs", path.display(), fields.join(", ")))
            .hint("does something else on the host change it, or does its file system not keep owners and modes?")
            .into())
    }

    /// Returns the steps that converge `path`, in execution order.
    fn steps(&mut self, path: &Path, desired: &Desired) -> Result<Vec<Step>, ModuleError> {
        match &desired.entry {
            None => self.attribute_steps(path, desired),
            Some(Entry::File(content)) => self.file_steps(path, content, desired),
            Some(Entry::Directory) => self.directory_steps(path, desired),
            Some(Entry::Link(target)) => self.link_steps(path, target, desired),
            Some(Entry::Hard(source)) => self.hard_link_steps(path, source, desired),
            Some(Entry::Absent) => self.absent_steps(path),
        }
    }

    fn attribute_steps(
        &mut self,
        path: &Path,
        desired: &Desired,
    ) -> Result<Vec<Step>, ModuleError> {
        let at = self.resolve(path, desired.follow)?;
        let Some(before) = self.look_or_unknown(&at)? else {
            return Err(ModuleError::failed(format!(
                "cannot set attributes of {}: it does not exist",
                path.display()
            )));
        };
        let attributes = self.attributes(&at, desired, Some(&before), before.kind)?;
        let change = Change::new(Action::Update, change_kind(before.kind), shown_path(path));
        let change =
            self.with_attributes(change, &at, Some(&before), &attributes, before.kind, desired)?;
        let act = Act::SetAttributes { is_link: before.kind == FileKind::Link };
        Ok(if change.fields.is_empty() {
            Vec::new()
        } else {
            vec![Step { at, change, act, attributes }]
        })
    }

    fn file_steps(
        &mut self,
        path: &Path,
        content: &Content,
        desired: &Desired,
    ) -> Result<Vec<Step>, ModuleError> {
        let at = self.resolve(path, desired.follow)?;
        let before = self.look_or_unknown(&at)?;
        match &before {
            None => self.require_directory(path, &at)?,
            Some(Stat { kind: FileKind::File | FileKind::Link, .. }) => {}
            Some(other) => {
                return Err(ModuleError::failed(format!(
                    "cannot write {}: it is a {}",
                    path.display(),
                    other.kind.word()
                )));
            }
        }
        let old = before.as_ref().filter(|stat| stat.kind == FileKind::File);
        let secret =
            desired.secret || self.host.secret || old.is_some() && self.host.holds_secret(path);
        let mut attributes = self.attributes(&at, desired, old, FileKind::File)?;
        let action = if before.is_some() { Action::Update } else { Action::Create };
        let mut change = Change::new(action, "file", shown_path(path));
        if old.is_none() {
            change = change.field("state", state_word(before.as_ref()), "file");
        }
        let mut act = Act::SetAttributes { is_link: false };
        if old.is_none_or(|stat| !self.holds(&at, stat, content)) {
            let written = match content {
                Content::Bytes(bytes) => Written::Here(bytes.clone()),
                Content::Blob(hash)
                    if let Some(size) = desired
                        .brief
                        .filter(|_| !self.host.live && !self.host.task.is_replayed) =>
                {
                    Written::Sent { hash: hash.clone(), size }
                }
                // The ledger stores only the hash, so the content can be compared but not
                // displayed.
                Content::Blob(_) if self.host.task.is_replayed => Written::Here(Vec::new().into()),
                Content::Blob(hash) => match self.host.content_at_most(hash, HELD as u64)? {
                    Ok(bytes) => Written::Here(bytes),
                    Err(size) => Written::Sent { hash: hash.clone(), size },
                },
            };
            let is_named = self.host.task.is_replayed && matches!(content, Content::Blob(_));
            let part = match (&written, old) {
                _ if is_named => None,
                (Written::Here(bytes), Some(stat)) => self.part_of(&at, stat, bytes)?,
                _ => None,
            };
            let (shown, lines) = match (part, old) {
                (Some((before, lines)), _) => (before, lines),
                (None, Some(_)) if is_named => (Value::str("(changed)"), None),
                (None, Some(stat)) => {
                    (self.shown_content(&at, stat, secret, desired.brief.is_some())?, None)
                }
                (None, None) => (Value::Null, None),
            };
            let after = match &written {
                _ if is_named => Value::str(AS_DECLARED),
                Written::Here(bytes) if desired.brief.is_some() && lines.is_none() => {
                    told_by_digest(bytes, secret)
                }
                Written::Here(_) if lines.is_some() => {
                    shown_bytes(lines.as_deref().unwrap_or_default(), secret)
                }
                Written::Here(bytes) if desired.packed && old.is_none() => {
                    told_by_digest(bytes, secret)
                }
                Written::Here(bytes) => shown_bytes(bytes, secret),
                Written::Sent { hash, size } => shown_digest(hash, *size, secret),
            };
            let (shown, after) = self.with_redacted_texts(
                &at,
                old,
                &written,
                secret && lines.is_none() && !is_named,
                (shown, after),
            )?;
            change = change.field("content", shown, after);
            if lines.is_some() {
                change.fields.iter_mut().for_each(|field| field.partial = Some(Partial::Lines));
            }
            act = Act::Write(written);
            self.as_made_by_user(&at, &mut attributes, desired);
        }
        let change =
            self.with_attributes(change, &at, old, &attributes, FileKind::File, desired)?;
        Ok(if change.fields.is_empty() {
            Vec::new()
        } else {
            vec![Step { at, change, act, attributes }]
        })
    }

    /// Attaches the redacted texts from `show_covered` to a secret file's before and after values,
    /// if they match the content being written.
    fn with_redacted_texts(
        &mut self,
        at: &Path,
        old: Option<&Stat>,
        written: &Written,
        is_secret: bool,
        (before, after): (Value, Value),
    ) -> Result<(Value, Value), ModuleError> {
        let Written::Here(bytes) = written else { return Ok((before, after)) };
        if !is_secret
            || self.host.memory.module_run.get::<CoveredText>().is_none()
            || old.is_some_and(|stat| stat.size > SHOWN)
        {
            return Ok((before, after));
        }
        let there = if old.is_some() { self.read(at)? } else { None };
        let covered = self.host.memory.module_run.get::<CoveredText>();
        Ok(
            match covered
                .and_then(|covered| covered.shown(there.as_deref().unwrap_or_default(), bytes))
            {
                Some((_, now)) if old.is_none() => (before, after.into_secret_shown_as(now)),
                Some((then, now)) => {
                    (before.into_secret_shown_as(then), after.into_secret_shown_as(now))
                }
                None => (before, after),
            },
        )
    }

    /// Adjusts `attributes` for a file that a non-root user rewrites. Unless desired otherwise,
    /// that user becomes the owner. If they cannot assign the file's group, their own group is
    /// used, with no more permissions than others have.
    pub(super) fn as_made_by_user(
        &self,
        at: &Path,
        attributes: &mut Attributes,
        desired: &Desired,
    ) {
        let (user, group) = (rustix::process::geteuid(), rustix::process::getegid().as_raw());
        if user.is_root() {
            return;
        }
        if desired.owner.is_none() {
            attributes.uid = user.as_raw();
        }
        if desired.group.is_none()
            && attributes.gid != group
            && !self.can_assign_group(at, attributes.gid)
        {
            attributes.gid = group;
            if desired.mode.is_none() {
                attributes.mode &= !0o070 | (attributes.mode & 0o007) << 3;
            }
        }
    }

    /// Returns true if this user can create a file with group `gid`, through membership or a setgid
    /// parent directory.
    fn can_assign_group(&self, at: &Path, gid: u32) -> bool {
        let above = at.parent().and_then(|above| self.look(above).ok().flatten());
        above.is_some_and(|above| above.mode & 0o2000 != 0 && above.gid == gid)
            || rustix::process::getgroups()
                .is_ok_and(|all| all.iter().any(|group| group.as_raw() == gid))
    }

    fn directory_steps(
        &mut self,
        path: &Path,
        desired: &Desired,
    ) -> Result<Vec<Step>, ModuleError> {
        let at = self.resolve(path, desired.follow)?;
        match self.look_or_unknown(&at)? {
            Some(stat) if stat.kind == FileKind::Directory => {
                return self.attribute_steps(path, desired);
            }
            // A symlink to a directory is accepted as a directory.
            Some(_)
                if !has_attributes(desired)
                    && self
                        .stat_followed(path)?
                        .is_some_and(|stat| stat.kind == FileKind::Directory) =>
            {
                return Ok(Vec::new());
            }
            Some(other) => {
                return Err(ModuleError::failed(format!(
                    "cannot make the directory {}: it exists as a {}",
                    path.display(),
                    other.kind.word()
                )));
            }
            None => {}
        }
        let mut missing = vec![at.clone()];
        for above in at.ancestors().skip(1) {
            match self.look_or_unknown(above)? {
                None => missing.push(above.to_path_buf()),
                // The apply creates it, unless an earlier task has.
                Some(_) if self.is_assumed(above)? && !self.has_planned_entries(above) => {
                    missing.push(above.to_path_buf())
                }
                Some(stat) if stat.kind == FileKind::Directory => break,
                Some(other) => {
                    let why = format!("{} is a {}", above.display(), other.kind.word());
                    return Err(ModuleError::failed(format!(
                        "cannot make the directory {}: {why}",
                        path.display()
                    )));
                }
            }
        }
        let mut steps = Vec::new();
        let mut above: Option<Attributes> = None;
        for at in missing.into_iter().rev() {
            let mut attributes = self.attributes(&at, desired, None, FileKind::Directory)?;
            if let Some(above) = above.filter(|a| a.mode & 0o2000 != 0) {
                (attributes.gid, attributes.mode) =
                    inherit_setgid((above.gid, above.mode), attributes, desired);
            }
            above = Some(attributes);
            let change = Change::new(Action::Create, "directory", shown_path(&at)).field(
                "state",
                "absent",
                "directory",
            );
            let change =
                self.with_attributes(change, &at, None, &attributes, FileKind::Directory, desired)?;
            steps.push(Step { at, change, act: Act::MakeDirectory, attributes });
        }
        Ok(steps)
    }

    fn link_steps(
        &mut self,
        path: &Path,
        target: &Path,
        desired: &Desired,
    ) -> Result<Vec<Step>, ModuleError> {
        let at = self.resolve(path, false)?;
        let before = self.look_or_unknown(&at)?;
        self.require_replaceable(path, &at, before.as_ref())?;
        let old = before.as_ref().filter(|stat| stat.kind == FileKind::Link);
        let mut steps = Vec::new();
        if old.and_then(|stat| stat.target.as_deref()) != Some(target) {
            let own =
                Desired { owner: None, group: None, mode: None, flags: None, ..desired.clone() };
            let attributes = self.attributes(
                &at,
                if desired.follow { &own } else { desired },
                old,
                FileKind::Link,
            )?;
            let action = if before.is_some() { Action::Update } else { Action::Create };
            let mut change = Change::new(action, "link", shown_path(path));
            if old.is_none() {
                change = change.field("state", state_word(before.as_ref()), "link");
            }
            let was = old.and_then(|stat| stat.target.as_ref()).map(|t| t.display().to_string());
            let change = change.field("target", was, target.display().to_string());
            steps.push(Step {
                at: at.clone(),
                change,
                act: Act::MakeLink(target.to_path_buf()),
                attributes,
            });
        }
        if desired.follow {
            let leads_to = at.parent().unwrap_or(Path::new("/")).join(target);
            if has_attributes(desired) && self.stat_followed(&leads_to)?.is_some() {
                steps.extend(self.attribute_steps(&leads_to, desired)?);
            }
        } else if steps.is_empty() {
            steps.extend(self.attribute_steps(path, desired)?);
        }
        Ok(steps)
    }

    fn hard_link_steps(
        &mut self,
        path: &Path,
        source: &Path,
        desired: &Desired,
    ) -> Result<Vec<Step>, ModuleError> {
        let (at, from) = (self.resolve(path, false)?, self.resolve(source, true)?);
        let Some(origin) = self.look_or_unknown(&from)? else {
            return Err(ModuleError::failed(format!(
                "cannot link {} to {}: that file does not exist",
                path.display(),
                source.display()
            )));
        };
        let before = self.look_or_unknown(&at)?;
        self.require_replaceable(path, &at, before.as_ref())?;
        if before.as_ref().is_some_and(|stat| self.is_same_file(&at, stat, &from, &origin)) {
            return if has_attributes(desired) {
                self.attribute_steps(path, desired)
            } else {
                Ok(Vec::new())
            };
        }
        let attributes = self.attributes(&from, desired, Some(&origin), FileKind::File)?;
        let action = if before.is_some() { Action::Update } else { Action::Create };
        let change = Change::new(action, "link", shown_path(path))
            .field("state", state_word(before.as_ref()), "hard")
            .field("target", Value::Null, source.display().to_string());
        let change = if has_attributes(desired) {
            self.with_attributes(
                change,
                &from,
                Some(&origin),
                &attributes,
                FileKind::File,
                desired,
            )?
        } else {
            change
        };
        Ok(vec![Step { at, change, act: Act::MakeHardLink(from), attributes }])
    }

    fn absent_steps(&mut self, path: &Path) -> Result<Vec<Step>, ModuleError> {
        let at = self.resolve(path, false)?;
        let Some(before) = self.look_or_unknown(&at)? else { return Ok(Vec::new()) };
        if at == Path::new("/") {
            return Err(ModuleError::failed("will not remove /, the whole system"));
        }
        self.require_no_mounts(path)?;
        let change = Change::new(Action::Delete, change_kind(before.kind), shown_path(path)).field(
            "state",
            before.kind.word(),
            "absent",
        );
        let attributes = Attributes {
            uid: before.uid,
            gid: before.gid,
            mode: before.mode,
            times: (None, None),
            in_place: false,
            flags: None,
        };
        Ok(vec![Step { at, change, act: Act::Remove, attributes }])
    }

    /// Fails unless the parent of `at` is a directory; `path` is the name for messages.
    fn require_directory(&mut self, path: &Path, at: &Path) -> Result<(), ModuleError> {
        let Some(directory) = at.parent() else { return Ok(()) };
        match self.look_or_unknown(directory)? {
            Some(stat) if stat.kind == FileKind::Directory => Ok(()),
            Some(other) => Err(ModuleError::failed(format!(
                "cannot write {}: {} is a {}",
                path.display(),
                directory.display(),
                other.kind.word()
            ))),
            None => Err(Failure::new(format!(
                "cannot write {}: the directory {} does not exist",
                path.display(),
                directory.display()
            ))
            .hint("make it first with the module `file` and `state: directory`")
            .into()),
        }
    }

    /// Fails unless a link can be created at `at`. It may replace a file, a link or an empty
    /// directory, or be a new entry in an existing directory.
    fn require_replaceable(
        &mut self,
        path: &Path,
        at: &Path,
        before: Option<&Stat>,
    ) -> Result<(), ModuleError> {
        match before.map(|stat| stat.kind) {
            None => self.require_directory(path, at),
            Some(FileKind::Link | FileKind::File) => Ok(()),
            Some(FileKind::Directory) if self.list(at)?.is_none_or(|names| names.is_empty()) => {
                Ok(())
            }
            Some(FileKind::Directory) => Err(ModuleError::failed(format!(
                "cannot put a link at {}: it is a directory and not empty",
                path.display()
            ))),
            Some(other) => Err(ModuleError::failed(format!(
                "cannot put a link at {}: it is a {}",
                path.display(),
                other.word()
            ))),
        }
    }

    /// Returns true if the file at `at` already has this content. Returns false if it is
    /// unreadable.
    fn holds(&mut self, at: &Path, stat: &Stat, content: &Content) -> bool {
        match content {
            Content::Bytes(bytes) if stat.size != bytes.len() as u64 => false,
            Content::Bytes(bytes) if bytes.len() > HELD => {
                let mut pieces =
                    bytes.chunks(COMPARE_CHUNK_BYTES).zip((0..).step_by(COMPARE_CHUNK_BYTES));
                pieces.all(|(piece, from)| {
                    self.part(at, from, COMPARE_CHUNK_BYTES as u64)
                        .is_ok_and(|found| found == piece)
                })
            }
            Content::Bytes(bytes) => self.bulk(at).is_ok_and(|found| found.as_ref() == Some(bytes)),
            Content::Blob(hash) => self
                .digest(at, digest::CONTENT)
                .is_ok_and(|found| found.is_some_and(|f| f.eq_ignore_ascii_case(hash))),
        }
    }

    fn is_same_file(&mut self, at: &Path, stat: &Stat, from: &Path, origin: &Stat) -> bool {
        let same_inode =
            (stat.inode, stat.device) == (origin.inode, origin.device) && stat.inode != 0;
        // Entries that exist only in the plan have no inode, and the overlay models a hard link as
        // a copy.
        let planned = stat.inode == 0
            && stat.kind == FileKind::File
            && self.read(at).ok() == self.read(from).ok();
        same_inode || planned || at == from
    }

    /// Returns the before and after content to display, if only part of the existing file is known.
    fn part_of(
        &mut self,
        at: &Path,
        stat: &Stat,
        after: &[u8],
    ) -> Result<Option<Part>, ModuleError> {
        let known = if self.host.guesses.is_some() && stat.size <= HELD as u64 {
            self.known_part(at)?
        } else {
            None
        };
        Ok(known.and_then(|known| self.shown_part(at, &known, after)))
    }

    fn shown_content(
        &mut self,
        at: &Path,
        stat: &Stat,
        secret: bool,
        briefly: bool,
    ) -> Result<Value, ModuleError> {
        if stat.size <= SHOWN && !briefly {
            return Ok(self.read(at)?.map_or(Value::Null, |bytes| shown_bytes(&bytes, secret)));
        }
        Ok(shown_digest(&self.digest(at, digest::CONTENT)?.unwrap_or_default(), stat.size, secret))
    }

    /// Returns the final attributes. Desired values take precedence over existing ones, and those
    /// over the system defaults.
    pub(super) fn attributes(
        &mut self,
        at: &Path,
        desired: &Desired,
        before: Option<&Stat>,
        kind: FileKind,
    ) -> Result<Attributes, ModuleError> {
        let is_directory = kind == FileKind::Directory;
        let umask = system::umask();
        let base =
            before.map_or(if is_directory { 0o777 } else { 0o666 } & !umask, |stat| stat.mode);
        let (own_user, own_group) =
            (rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
        let (owner, group) = self.accounts(desired);
        let or_missing = |found: Result<u32, ModuleError>, instead| match found {
            // In check mode, an earlier task that creates the account has not really run. A warning
            // was already issued.
            Err(ModuleError::Failed(_)) if before.is_none() && self.host.task.is_check_only => {
                Ok(instead)
            }
            found => found,
        };
        let uid = match (owner, before) {
            (Some(owner), _) => or_missing(owner, own_user)?,
            (None, Some(stat)) => stat.uid,
            (None, None) => own_user,
        };
        let gid = match (group, before) {
            (Some(group), _) => or_missing(group, own_group)?,
            (None, Some(stat)) => stat.gid,
            (None, None) => own_group,
        };
        let mode = desired.mode.as_ref().map_or(base, |mode| mode.apply(base, is_directory, umask));
        let flags = desired.flags.filter(|_| kind != FileKind::Link);
        let usual = || {
            self.host
                .variable("ANSIBLE_UNSAFE_WRITES")
                .is_some_and(|said| bool::from_value(&Value::from(said)).unwrap_or(false))
        };
        let in_place = desired.in_place.unwrap_or_else(usual);
        let mut attributes = Attributes { uid, gid, mode, times: desired.times, in_place, flags };
        // New entries in a setgid directory inherit its group.
        if before.is_none()
            && let Some(above) = at.parent().and_then(|p| self.look(p).ok().flatten())
            && above.mode & 0o2000 != 0
        {
            let inherited = inherit_setgid((above.gid, above.mode), attributes, desired);
            attributes.gid = inherited.0;
            attributes.mode = if is_directory { inherited.1 } else { attributes.mode };
        }
        Ok(attributes)
    }

    /// Adds the attributes that differ to a change, or all of them for a new entry.
    fn with_attributes(
        &mut self,
        change: Change,
        at: &Path,
        before: Option<&Stat>,
        after: &Attributes,
        kind: FileKind,
        desired: &Desired,
    ) -> Result<Change, ModuleError> {
        let mut change = change;
        // If an attribute's current value is only assumed, show it whenever the task declares it.
        let supposed = before.and_then(|_| self.supposed(at)).unwrap_or_default();
        let was = |is_supposed: bool, value: Value| {
            if is_supposed {
                Value::unknown(format!("{} may be made by {}", at.display(), supposed.by))
            } else {
                value
            }
        };
        let differs = |is_supposed: bool, is_declared: bool, is_other: bool| {
            if is_supposed { is_declared } else { is_other }
        };
        if differs(
            supposed.mode,
            desired.mode.is_some(),
            before.is_none_or(|b| b.mode != after.mode),
        ) && kind != FileKind::Link
        {
            let will = match &desired.mode {
                Some(Mode::Symbolic(_)) if supposed.mode => was(true, Value::Null),
                _ => mode_text(after.mode).into(),
            };
            change = change.field(
                "mode",
                was(supposed.mode, before.map(|b| mode_text(b.mode)).into()),
                will,
            );
        }
        if differs(
            supposed.owner,
            desired.owner.is_some(),
            before.is_none_or(|b| b.uid != after.uid),
        ) {
            let found = before.map(|b| self.host.names().user_name(b.uid)).transpose()?;
            let will = self.host.names().user_name(after.uid)?;
            change = change.field("owner", was(supposed.owner, found.into()), will);
        }
        if differs(
            supposed.group,
            desired.group.is_some(),
            before.is_none_or(|b| b.gid != after.gid),
        ) {
            let found = before.map(|b| self.host.names().group_name(b.gid)).transpose()?;
            let will = self.host.names().group_name(after.gid)?;
            change = change.field("group", was(supposed.group, found.into()), will);
        }
        if before.is_none() && self.may_inherit_group(at) {
            let inherits_mode = kind == FileKind::Directory && desired.mode.is_none();
            change.fields.retain(|field| {
                !(field.name == "group" && desired.group.is_none()
                    || field.name == "mode" && inherits_mode)
            });
        }
        let times = [
            ("accessed", after.times.0, before.map(|b| b.times.0)),
            ("modified", after.times.1, before.map(|b| b.times.1)),
        ];
        for (name, after, before) in times {
            // Floating-point seconds are accurate to within a microsecond.
            if let Some(after) = after
                && before.is_none_or(|before| (before - after).abs() > 2e-6)
            {
                change = change.field(name, before, after);
            }
        }
        match after.flags {
            Some(flags) => self.with_flags(change, at, before, flags),
            None => Ok(change),
        }
    }
}

/// Returns the group and mode of a new entry in a setgid directory. It inherits the group, and a
/// subdirectory also inherits the setgid bit.
fn inherit_setgid((gid, mode): (u32, u32), own: Attributes, desired: &Desired) -> (u32, u32) {
    let gid = if desired.group.is_some() { own.gid } else { gid };
    (gid, if desired.mode.is_some() { own.mode } else { own.mode | (mode & 0o2000) })
}

fn has_attributes(desired: &Desired) -> bool {
    let Desired { owner, group, mode, times, flags, .. } = desired;
    owner.is_some()
        || group.is_some()
        || mode.is_some()
        || flags.is_some()
        || times.0.is_some()
        || times.1.is_some()
}

fn change_kind(kind: FileKind) -> &'static str {
    match kind {
        FileKind::Directory => "directory",
        FileKind::Link => "link",
        _ => "file",
    }
}

fn state_word(before: Option<&Stat>) -> &'static str {
    before.map_or("absent", |stat| stat.kind.word())
}
