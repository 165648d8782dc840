//! Computes the final owner, mode, times and flags of an entry, and how they differ from the
//! current ones.

use crate::files::attributes::path_info::format_mode;
use crate::files::metadata::setgid::{SETGID, is_root_or_member};
use crate::files::system::Attributes;
use crate::files::{Content, DesiredPath, Entry, FileKind, Files, Mode, Stat, system};
use protocol::arguments::FromValue;
use protocol::change::Change;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

impl Files<'_> {
    /// Returns the final attributes. Desired values take precedence over existing ones, and those
    /// over the system defaults.
    pub(in crate::files) fn final_attributes(
        &mut self,
        resolved: &Path,
        desired: &DesiredPath,
        before: Option<&Stat>,
        kind: FileKind,
    ) -> Result<Attributes, ModuleError> {
        let is_directory = kind == FileKind::Directory;
        let umask = system::umask();
        if let Some(mode) = desired.mode.as_ref().filter(|_| kind != FileKind::Link) {
            mode.check_decimal(resolved, before.map(|stat| stat.mode & 0o7777), self.host)?;
        }
        let mut base_mode = match (before, &desired.mode) {
            (Some(stat), _) => stat.mode,
            (None, Some(Mode::Bits(_) | Mode::Decimal { .. })) => 0,
            (None, _) => self.default_mode(resolved, kind),
        };
        let (effective_uid, effective_gid) =
            (rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
        let (owner, group) = self.resolve_owner_and_group(desired);
        let id_or_fallback = |found: Result<u32, ModuleError>, fallback| match found {
            // In check mode, an earlier task that creates the account has not really run. A warning
            // was already issued.
            Err(ModuleError::Failed(_)) if before.is_none() && self.host.run.is_check_only => {
                Ok(fallback)
            }
            found => found,
        };
        let uid = match (owner, before) {
            (Some(owner), _) => id_or_fallback(owner, effective_uid)?,
            (None, Some(stat)) => stat.uid,
            (None, None) => effective_uid,
        };
        let gid = match (group, before) {
            (Some(group), _) => id_or_fallback(group, effective_gid)?,
            (None, Some(stat)) => stat.gid,
            (None, None) => effective_gid,
        };
        // As with chown(2), a program must not gain the privileges of its new owner or group.
        if !is_directory && before.is_some_and(|stat| (stat.uid, stat.gid) != (uid, gid)) {
            let is_group_executable = base_mode & 0o010 != 0;
            base_mode &= if is_group_executable { !0o6000 } else { !0o4000 };
        }
        let mode = desired
            .mode
            .as_ref()
            .map_or(base_mode, |mode| mode.apply(base_mode, is_directory, umask));
        let flags = desired.flags.filter(|_| kind != FileKind::Link);
        let unsafe_writes_default = || {
            self.host
                .env_var("ANSIBLE_UNSAFE_WRITES")
                .is_some_and(|setting| bool::from_value(&Value::from(setting)).unwrap_or(false))
        };
        let in_place = desired.in_place.unwrap_or_else(unsafe_writes_default);
        let is_sparse =
            matches!(&desired.entry, Some(Entry::File(Content::Bytes(bytes))) if bytes.is_sparse);
        let mut attributes =
            Attributes { uid, gid, mode, times: desired.times, in_place, flags, is_sparse };
        match before {
            None => self.inherit_from_parent(resolved, kind, desired, &mut attributes),
            Some(stat) if is_directory && self.host.metadata().keeps_setgid => {
                attributes.mode |= stat.mode & SETGID;
            }
            Some(_) => {}
        }
        Ok(attributes)
    }

    /// Adjusts `attributes` for a file that a non-root user rewrites. Unless desired otherwise,
    /// that user becomes the owner. If they cannot assign the file's group, their own group is
    /// used, with no more permissions than others have.
    pub(in crate::files) fn adjust_for_unprivileged_user(
        &self,
        resolved: &Path,
        attributes: &mut Attributes,
        desired: &DesiredPath,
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
            && !self.can_assign_group(resolved, attributes.gid)
        {
            attributes.gid = group;
            if desired.mode.is_none() {
                attributes.mode &= !0o070 | (attributes.mode & 0o007) << 3;
            }
        }
    }

    /// Returns true if this user can create a file with group `gid`, through membership or a setgid
    /// parent directory.
    fn can_assign_group(&self, resolved: &Path, gid: u32) -> bool {
        is_root_or_member(gid)
            || resolved.parent().and_then(|parent| self.setgid_group(parent)) == Some(gid)
    }

    /// Adds the attributes that differ to a change, or all of them for a new entry.
    pub(super) fn with_attribute_fields(
        &mut self,
        change: Change,
        resolved: &Path,
        before: Option<&Stat>,
        after: &Attributes,
        kind: FileKind,
        desired: &DesiredPath,
    ) -> Result<Change, ModuleError> {
        let mut change = change;
        // If an attribute's current value is only assumed, show it whenever the task declares it.
        let assumed = before.and_then(|_| self.assumed_attributes(resolved)).unwrap_or_default();
        let old_value = |is_assumed: bool, value: Value| {
            if is_assumed {
                Value::unknown(format!("{} may be created by {}", resolved.display(), assumed.by))
            } else {
                value
            }
        };
        let differs = |is_assumed: bool, is_declared: bool, is_different: bool| {
            if is_assumed { is_declared } else { is_different }
        };
        if differs(
            assumed.mode,
            desired.mode.is_some(),
            before.is_none_or(|b| b.mode != after.mode),
        ) && kind != FileKind::Link
        {
            let new_value = match &desired.mode {
                Some(Mode::Symbolic(_)) if assumed.mode => old_value(true, Value::Null),
                mode if before.is_none()
                    && let Some(acl) = self.pending_default_acl(resolved, kind, mode.as_ref()) =>
                {
                    Value::unknown(acl)
                }
                _ => format_mode(after.mode).into(),
            };
            change = change.field(
                "mode",
                old_value(assumed.mode, before.map(|b| format_mode(b.mode)).into()),
                new_value,
            );
        }
        if differs(
            assumed.owner,
            desired.owner.is_some(),
            before.is_none_or(|b| b.uid != after.uid),
        ) {
            let old_name =
                before.map(|b| self.host.account_lookup().user_name(b.uid)).transpose()?;
            let new_value = self.host.account_lookup().user_name(after.uid)?;
            change = change.field("owner", old_value(assumed.owner, old_name.into()), new_value);
        }
        if differs(
            assumed.group,
            desired.group.is_some(),
            before.is_none_or(|b| b.gid != after.gid),
        ) {
            let old_name =
                before.map(|b| self.host.account_lookup().group_name(b.gid)).transpose()?;
            let new_value = self.host.account_lookup().group_name(after.gid)?;
            change = change.field("group", old_value(assumed.group, old_name.into()), new_value);
        }
        if before.is_none() && self.may_inherit_group(resolved) {
            let inherits_mode = kind == FileKind::Directory && desired.mode.is_none();
            change.fields.retain(|field| {
                !(field.name == "group" && desired.group.is_none()
                    || field.name == "mode" && inherits_mode)
            });
        } else if before.is_none() && desired.group.is_none() && self.may_be_below_package(resolved)
        {
            for field in change.fields.iter_mut().filter(|field| field.name == "group") {
                field.after = Value::unknown("the group of a package's directory");
            }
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
        let change = self.with_metadata_fields(change, resolved, before, kind)?;
        match after.flags {
            Some(flags) => self.with_flags(change, resolved, before, flags),
            None => Ok(change),
        }
    }
}
