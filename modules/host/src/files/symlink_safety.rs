//! Links that other users have placed: who follows them does what those users want, with rights that they lack.

use super::Files;
use super::perform::Step;
use protocol::change::{Action, Field};
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};

/// The bits of a folder where anybody may place what only its owner takes away again, such as /tmp.
const SHARED: u32 = 0o1002;

/// A link of another user that leads to what is not theirs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignLink {
    /// The link.
    pub link: PathBuf,
    /// Where it leads.
    pub target: PathBuf,
    uid: u32,
}

impl Files<'_> {
    /// Refuses a link in a folder such as /tmp that neither this user nor the folder's owner has placed, as the kernel does for programs
    /// (`fs.protected_symlinks`).
    pub(super) fn require_trusted(&self, link: &Path, uid: u32) -> Result<(), ModuleError> {
        if uid == rustix::process::geteuid().as_raw() {
            return Ok(());
        }
        let above = link.parent().map(|above| self.look(above)).transpose()?.flatten();
        match above.filter(|above| above.mode & SHARED == SHARED && above.uid != uid) {
            None => Ok(()),
            Some(_) => {
                let why = "another user has placed this link in a folder where anybody may";
                let hint = "is it meant to be there? Name the path that it leads to, or remove it";
                Err(Failure::new(format!("cannot follow {}: {why}", link.display())).hint(hint).into())
            }
        }
    }

    /// Whether a path is itself a link that `require_trusted` refuses.
    pub(super) fn is_mistrusted(&self, path: &Path) -> Result<bool, ModuleError> {
        let at = self.resolve(path, false)?;
        Ok(self.look(&at)?.is_some_and(|stat| stat.target.is_some() && self.require_trusted(&at, stat.uid).is_err()))
    }

    /// Finds a possible symlink attack: the first symlink on the way to `path` that belongs to neither root nor this user, and whose owner
    /// owns neither its target nor the target's folder.
    ///
    /// # Errors
    /// Failures of the system.
    pub fn lure(&self, path: &Path, follow: bool) -> Result<Option<ForeignLink>, ModuleError> {
        let (me, mut links) = (rustix::process::geteuid().as_raw(), Vec::new());
        self.resolve_by(path, follow, &mut links)?;
        for (link, uid) in links.into_iter().filter(|(_, uid)| ![0, me].contains(uid)) {
            let target = self.resolve(&link, true)?;
            // Who owns a folder may put anything in it.
            let is_theirs = |at: &Path| Ok::<_, ModuleError>(self.look(at)?.is_some_and(|stat| stat.uid == uid));
            if !is_theirs(&target)? && !target.parent().map_or(Ok(false), is_theirs)? {
                return Ok(Some(ForeignLink { link, target, uid }));
            }
        }
        Ok(None)
    }

    /// Fails if `path`, as in a user's home, leads through that user's symlink to something that is not theirs (see `lure`): they could
    /// take it over or write into it.
    ///
    /// # Errors
    /// There is such a symlink, or the system fails.
    pub fn refuse_lure(&mut self, path: &Path) -> Result<(), ModuleError> {
        self.refuse_lure_by(path, true)
    }

    /// Fails like `refuse_lure`; `follow` says whether a symlink in the last component counts.
    fn refuse_lure_by(&mut self, path: &Path, follow: bool) -> Result<(), ModuleError> {
        let led = self.host.led.get(path).cloned();
        let Some(ForeignLink { link, target, uid }) = self.lure(led.as_deref().unwrap_or(path), follow || led.is_some())? else {
            return Ok(());
        };
        let user = self.host.names().user_name(uid)?;
        let message = format!(
            "will not follow {} to {}: it is a link of {user}'s, and what it leads to is not theirs",
            link.display(),
            target.display()
        );
        Err(Failure::new(message).hint("remove the link, or give its owner what it leads to").into())
    }

    /// Guards against another user's symlink on the way to `path` (see `lure`): fails if the steps create something or change owner, group
    /// or mode, and otherwise warns.
    pub(super) fn mind_lure(&mut self, path: &Path, follow: bool, steps: &[Step]) -> Result<(), ModuleError> {
        let gives = |step: &Step| {
            let given = |field: &Field| matches!(field.name.as_str(), "owner" | "group" | "mode");
            step.change.action == Action::Create || step.change.fields.iter().any(given)
        };
        match steps.iter().any(gives) {
            true => self.refuse_lure_by(path, follow),
            false => self.warn_of_lure(path, follow),
        }
    }

    /// Warns if `path` leads through another user's symlink to something that is not theirs.
    fn warn_of_lure(&mut self, path: &Path, follow: bool) -> Result<(), ModuleError> {
        let led = self.host.led.get(path).cloned();
        let Some(ForeignLink { link, target, uid }) = self.lure(led.as_deref().unwrap_or(path), follow || led.is_some())? else {
            return Ok(());
        };
        let user = self.host.names().user_name(uid)?;
        let text = format!("{} is a link of {user}'s and leads to {}, which is not theirs", link.display(), target.display());
        self.host.warn(format!("{text}: they decide what this task changes"));
        Ok(())
    }
}
