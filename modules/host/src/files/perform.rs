//! Executes the steps of a file change, on the host or in the plan's overlay.

use super::remove::remove;
use super::system::{self, Attributes, Nameless, failed};
use super::{Files, Flags};
use crate::files::content::wanted::Written;
use crate::large_content::LargeContent;
use crate::overlay::{Node, NodeKind, OverlayEntry};
use protocol::change::Change;
use protocol::outcome::ModuleError;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// One difference: the change that a plan shows, and the action that resolves it.
pub(super) struct Step {
    /// The resolved path, without symlinks.
    pub(super) at: PathBuf,
    pub(super) change: Change,
    pub(super) act: Act,
    pub(super) attributes: Attributes,
}

pub(super) enum Act {
    Write(Written),
    MakeDirectory,
    MakeLink(PathBuf),
    MakeHardLink(PathBuf),
    SetAttributes { is_link: bool },
    Remove,
}

impl Act {
    /// Describes the action, for error messages.
    pub(super) fn doing(&self) -> &'static str {
        match self {
            Act::Write(_) => "write",
            Act::MakeDirectory => "make the directory",
            Act::MakeLink(_) | Act::MakeHardLink(_) => "make the link",
            Act::SetAttributes { .. } => "set owner, mode, times or attributes of",
            Act::Remove => "remove",
        }
    }
}

/// New content that is ready to be moved into place.
enum New {
    Bytes(LargeContent),
    /// Content already written to an unnamed file on the target's file system.
    Nameless(Nameless),
}

impl Files<'_> {
    /// Carries out one step on the host or, in a plan, stores its effect in the overlay.
    pub(super) fn perform(&mut self, step: &Step) -> Result<(), ModuleError> {
        let Step { at, act, attributes, .. } = step;
        if !self.host.live {
            return self.apply_to_overlay(step);
        }
        // Fetch the content before taking the write lock, which others wait for.
        let new = match act {
            Act::Write(Written::Here(bytes)) => New::Bytes(bytes.clone()),
            Act::Write(Written::Sent { hash, .. }) => self.fetch_content(at, hash, attributes)?,
            _ => New::Bytes(LargeContent::default()),
        };
        self.host.watch(&step.change);
        let children = self.host.children();
        let _writing = children.write()?;
        self.host.expect_change();
        let result = match act {
            Act::Write(_) => match new {
                New::Bytes(bytes) => system::write(at, &bytes, attributes),
                New::Nameless(file) => file.settle(at, attributes),
            },
            Act::MakeDirectory => system::make_directory(at, attributes),
            Act::MakeLink(target) => system::make_link(at, target)
                .and_then(|()| system::set_attributes(at, attributes, true)),
            Act::MakeHardLink(from) => system::make_hard_link(at, from)
                .and_then(|()| system::set_attributes(at, attributes, false)),
            Act::SetAttributes { is_link } => system::set_attributes(at, attributes, *is_link),
            Act::Remove => remove(at),
        };
        result.map_err(|e| failed(act.doing(), at, &e))
    }

    /// Fetches large content from the controller straight into an unnamed file on the target's
    /// disk, which saves a copy. Falls back to ordinary content if the file system has no such
    /// files or the write is in place.
    fn fetch_content(
        &mut self,
        at: &Path,
        hash: &str,
        attributes: &Attributes,
    ) -> Result<New, ModuleError> {
        // An in-place write has to read the content again.
        let Some(mut file) = Nameless::new(at).filter(|_| !attributes.in_place) else {
            return self.host.content(hash).map(New::Bytes);
        };
        self.host.content_into(hash, &mut file)?.map_err(|e| failed("write", at, &e))?;
        Ok(New::Nameless(file))
    }

    /// Stores a step's effect in the plan's overlay, after checking that the apply could carry it
    /// out.
    fn apply_to_overlay(&mut self, step: &Step) -> Result<(), ModuleError> {
        let Step { at, act, attributes, .. } = step;
        let before = self.look(at)?;
        self.require_possible(step, before.as_ref())?;
        let is_there = matches!(act, Act::SetAttributes { .. });
        let (kept, flags) = match self.host.overlay.lookup(at) {
            OverlayEntry::There(node) if is_there => (node.kind.clone(), node.flags),
            _ => (NodeKind::Kept, None),
        };
        let kind = match act {
            Act::Remove => {
                self.host.overlay.remove(at);
                return Ok(());
            }
            Act::Write(Written::Here(bytes)) => NodeKind::File(bytes.clone()),
            Act::Write(Written::Sent { hash, size }) => {
                NodeKind::Sent { hash: hash.clone(), size: *size }
            }
            Act::MakeDirectory => NodeKind::Directory,
            Act::MakeLink(target) => NodeKind::Link(target.clone()),
            Act::MakeHardLink(from) => NodeKind::File(self.bulk(from)?.unwrap_or_default()),
            Act::SetAttributes { .. } => kept,
        };
        let now = SystemTime::now()
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default()
            .as_secs_f64();
        let replaces_nothing = before.is_none() && !is_there;
        let before = before.filter(|_| is_there);
        let times = before.as_ref().map_or((now, now), |b| (b.times.0, b.times.1));
        let times = (attributes.times.0.unwrap_or(times.0), attributes.times.1.unwrap_or(times.1));
        let set = |wanted: Flags| {
            wanted.apply(before.as_ref().and_then(|stat| self.flags(at, stat)).unwrap_or_default())
        };
        let flags = attributes.flags.map(set).or(flags);
        let Attributes { uid, gid, mode, .. } = *attributes;
        // Symlinks have no permissions of their own.
        let mode = if matches!(kind, NodeKind::Link(_)) { 0o777 } else { mode };
        let supposed = if replaces_nothing { None } else { self.supposed(at) };
        let node = Node { kind, mode, uid, gid, times, flags, supposed };
        match is_there {
            true => self.host.overlay.set_attributes(at.clone(), node),
            false => self.host.overlay.put(at.clone(), node),
        }
        Ok(())
    }
}
