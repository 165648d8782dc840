//! Decides which of an archive's owners apply on the host. As root, tar falls back to the packer's
//! numeric IDs, which on this host belong to somebody else, or will to the next new user.

use super::options::Options;
use crate::files::archives::archive::{Kind, Member, Owner};
use host::Host;
use host::files::DesiredPath;
use protocol::outcome::ModuleError;
use std::path::Path;

const SETUID: u32 = 0o4000;
const SETGID: u32 = 0o2000;

/// The rules for the owners of one archive's members.
pub(super) struct OwnerRules {
    /// False if everything belongs to the user who extracts it.
    is_applied: bool,
    /// True if the task asks for the owners that tar would set.
    is_requested: bool,
    is_numeric: bool,
    /// True if the members have several owners, so that IDs without names are deliberate, as in the
    /// image of a file system.
    has_several_owners: bool,
}

impl OwnerRules {
    pub(super) fn new(members: &[Member], options: &Options) -> OwnerRules {
        let mut ids =
            members.iter().filter_map(|member| member.owner.as_ref()).map(|it| (it.uid, it.gid));
        let first = ids.next();
        OwnerRules {
            is_applied: !options.ignore_owner && rustix::process::geteuid().is_root(),
            is_requested: options.same_owner || options.numeric_owner,
            is_numeric: options.numeric_owner,
            has_several_owners: ids.any(|other| Some(other) != first),
        }
    }

    /// Sets the owner and group that the task leaves open. `is_existing_directory` is true if the
    /// member was a directory on the host before the task. Returns the mode bits to clear: a program
    /// that was to run as its packer must not run as root instead.
    pub(super) fn apply(
        &self,
        host: &mut Host,
        path: &Path,
        member: &Member,
        is_existing_directory: bool,
        desired: &mut DesiredPath,
    ) -> Result<u32, ModuleError> {
        let Some(Owner { user, uid, group, gid }) =
            member.owner.as_ref().filter(|_| self.is_applied)
        else {
            return Ok(0);
        };
        if is_existing_directory && !self.is_requested {
            return Ok(0);
        }
        if desired.owner.is_none() {
            let is_known = !user.is_empty() && host.account_lookup().user_id(user)?.is_some();
            desired.owner = self.account(user, *uid, is_known);
        }
        if desired.group.is_none() {
            let is_known = !group.is_empty() && host.account_lookup().group_id(group)?.is_some();
            desired.group = self.account(group, *gid, is_known);
        }
        if !matches!(member.kind, Kind::File(_))
            || desired.owner.is_some() && desired.group.is_some()
        {
            return Ok(0);
        }
        // A file that tar has given to the packer's IDs keeps them until another version replaces it.
        let existing = host.files().stat(path)?;
        let is_same_version = existing.as_ref().is_some_and(|stat| {
            member.modified.is_none_or(|modified| (stat.times.1 - modified).abs() < 1.0)
        });
        let mut cleared = 0;
        for (account, packer, current, bit) in [
            (&mut desired.owner, *uid, existing.as_ref().map(|stat| stat.uid), SETUID),
            (&mut desired.group, *gid, existing.as_ref().map(|stat| stat.gid), SETGID),
        ] {
            let is_packers = current.map(u64::from) == Some(packer);
            if account.is_none() && !(is_packers && is_same_version) {
                *account = is_packers.then(|| "0".to_owned());
                cleared |= bit;
            }
        }
        Ok(cleared)
    }

    /// Returns the name or ID to give a member, or `None` if the archive's account means nothing here.
    fn account(&self, name: &str, id: u64, is_known: bool) -> Option<String> {
        if is_known && !self.is_numeric {
            return Some(name.to_owned());
        }
        let is_meaningful =
            id == 0 || self.is_requested || name.is_empty() && self.has_several_owners;
        is_meaningful.then(|| id.to_string())
    }
}
