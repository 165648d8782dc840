//! The return values that describe a path: owner, group, mode, size and state, under Ansible's
//! names.

use crate::Host;
use crate::files::{FileKind, Stat};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::path::Path;

/// Formats permission bits as Ansible returns them, such as `0644` or `01777`.
pub(crate) fn format_mode(mode: u32) -> String {
    format!("0{:03o}", mode & 0o7777)
}

impl Host {
    /// Returns the name of the user with this UID, if there is one.
    pub fn user_name(&mut self, uid: u32) -> Result<Option<String>, ModuleError> {
        let name = self.account_lookup().user_name(uid)?;
        Ok((name != uid.to_string()).then_some(name))
    }

    /// Returns the name of the group with this GID, if there is one.
    pub fn group_name(&mut self, gid: u32) -> Result<Option<String>, ModuleError> {
        let name = self.account_lookup().group_name(gid)?;
        Ok((name != gid.to_string()).then_some(name))
    }

    /// Adds the return values `uid`, `gid`, `owner`, `group`, `mode`, `size` and `state`, if `path`
    /// exists. With SELinux, also adds `secontext`.
    pub fn with_path_info(
        &mut self,
        path: &Path,
        outcome: Outcome,
    ) -> Result<Outcome, ModuleError> {
        let Some(stat) = self.files().stat(path)? else {
            return Ok(outcome);
        };
        let owner = self.user_name(stat.uid)?.unwrap_or_else(|| stat.uid.to_string());
        let group = self.group_name(stat.gid)?.unwrap_or_else(|| stat.gid.to_string());
        // The size of a new directory depends on the file system.
        let is_planned_directory =
            stat.kind == FileKind::Directory && stat.inode == 0 && !self.is_live();
        let size =
            if is_planned_directory { Value::unknown("size") } else { Value::from(stat.size) };
        let mut outcome = outcome
            .with("uid", stat.uid)
            .with("gid", stat.gid)
            .with("owner", owner)
            .with("group", group)
            .with("mode", format_mode(stat.mode))
            .with("state", state_name(&stat))
            .with("size", size);
        if crate::selinux::is_enabled() {
            let resolved = self.files().resolve(path, false)?;
            let context = match self.files().context_of(&resolved, &stat).to_text() {
                None if !self.live => Value::unknown("secontext"),
                context => context.into(),
            };
            outcome = outcome.with("secontext", context);
        }
        self.mark_uncertain_values(path, &mut outcome.returns);
        Ok(outcome)
    }

    /// In a plan, marks the uncertain return values in `result` (mode, owner, size, checksum and so
    /// on) as unknown. A value is uncertain if something else may have created the path and no task
    /// has declared it.
    pub fn mark_uncertain_values(&mut self, path: &Path, result: &mut Map) {
        let (assumed, is_content_unknown) = self.files().uncertain_attributes(path);
        let mode_keys = [
            "mode", "wusr", "rusr", "xusr", "wgrp", "rgrp", "xgrp", "woth", "roth", "xoth",
            "isuid", "isgid",
        ];
        let access_keys = ["readable", "writeable", "executable"];
        let content_keys = ["size", "blocks", "checksum", "md5", "md5sum", "mimetype", "charset"];
        // Only entries that the plan creates have no inode.
        let is_planned = !self.is_live() && result.get("inode") == Some(&Value::Int(0));
        let groups: [(bool, &[&str]); 6] = [
            (is_planned, &["atime", "mtime", "ctime", "inode"]),
            (assumed.mode, &mode_keys),
            (assumed.mode || assumed.owner, &access_keys),
            (assumed.owner, &["uid", "owner", "pw_name"]),
            (assumed.group, &["gid", "group", "gr_name"]),
            (is_content_unknown, &content_keys),
        ];
        for name in
            groups.iter().filter(|(is_uncertain, _)| *is_uncertain).flat_map(|(_, names)| *names)
        {
            if let Some(value) = result.get_mut(*name) {
                *value = Value::unknown(name);
            }
        }
    }
}

fn state_name(stat: &Stat) -> &'static str {
    match stat.kind {
        FileKind::Link => "link",
        FileKind::Directory => "directory",
        _ if stat.links > 1 => "hard",
        _ => "file",
    }
}
