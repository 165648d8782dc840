//! Creates, modifies and removes groups.

use super::sources::directory_account_failure;
use super::{Accounts, GROUP, GroupEntry, did_not_converge, has_program};
use crate::overlay::creators::HostObject;
use protocol::change::{Action, Change};
use protocol::name_service::Key;
use protocol::outcome::ModuleError;
use protocol::value::Value;

/// A group on the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Group {
    /// The group name.
    pub name: String,
    /// The GID, or `None` in a plan if the system will choose it.
    pub gid: Option<u32>,
}

/// The desired state of a group.
#[derive(Debug, Clone, Default)]
pub struct DesiredGroup {
    /// The GID.
    pub gid: Option<u32>,
    /// If true, a new group gets a GID from the system range.
    pub system: bool,
    /// If true, another group may have the same GID.
    pub non_unique: bool,
    /// The lowest and highest GID that the system may choose.
    pub range: (Option<u32>, Option<u32>),
    /// If true, uses the libuser tools, which change only local files.
    pub local: bool,
    /// If true, removes the group even if it is a user's primary group.
    pub force: bool,
}

impl Accounts<'_> {
    /// Looks up a group by name, or by GID if `name` is numeric.
    pub fn group(&mut self, name: &str) -> Result<Option<Group>, ModuleError> {
        if let Some(state) = self.host.planned_state(GROUP, name) {
            let gid = state.get("gid").and_then(Value::as_int).map(|g| g as u32);
            return Ok(
                (!matches!(state, Value::Null)).then(|| Group { name: name.to_string(), gid })
            );
        }
        let mut found = self.host.find_account::<GroupEntry>(Key::Name(name))?;
        if let (None, Ok(gid)) = (&found, name.parse()) {
            found = self.host.find_account(Key::Id(gid))?;
        }
        Ok(found.map(|group| Group { name: group.name, gid: Some(group.gid) }))
    }

    /// Looks up a group by name only. If `only_local` is set, ignores the directory.
    pub(crate) fn group_named(
        &mut self,
        name: &str,
        only_local: bool,
    ) -> Result<Option<Group>, ModuleError> {
        if only_local && self.is_directory_group(name)? {
            return Ok(None);
        }
        Ok(self.group(name)?.filter(|group| group.name == name || name.parse::<u32>().is_err()))
    }

    pub(super) fn is_directory_group(&mut self, name: &str) -> Result<bool, ModuleError> {
        Ok(self.host.planned_state(GROUP, name).is_none()
            && self.host.is_only_in_directory::<GroupEntry>(name)?)
    }

    fn require_local_group(&mut self, action: &str, name: &str) -> Result<(), ModuleError> {
        if self.is_directory_group(name)? {
            return Err(self
                .host
                .failure_or_unknown(directory_account_failure(action, GROUP, name)));
        }
        Ok(())
    }

    /// Returns the name of the group with this GID, if there is one.
    pub fn group_name(&mut self, gid: u32) -> Result<Option<String>, ModuleError> {
        Ok(self.host.find_account::<GroupEntry>(Key::Id(gid))?.map(|group| group.name))
    }

    /// Creates or updates the group to match `desired`.
    pub fn converge_group(
        &mut self,
        name: &str,
        desired: &DesiredGroup,
    ) -> Result<Group, ModuleError> {
        self.host.declare_resource(GROUP, name, false);
        let Some(found) = self.group_named(name, desired.local)? else {
            return self.create_group(name, desired);
        };
        let Some(gid) = desired.gid.filter(|g| found.gid != Some(*g)) else { return Ok(found) };
        self.require_local_group("change", name)?;
        self.require_unused_id(GROUP, name, desired.gid, desired.non_unique)?;
        self.host
            .record_change(Change::new(Action::Update, GROUP, name).field("gid", found.gid, gid));
        let program =
            if desired.local && has_program("lgroupmod") { "lgroupmod" } else { "groupmod" };
        let mut argv = vec![program.to_string(), "-g".into(), gid.to_string()];
        argv.extend(desired.non_unique.then(|| "-o".to_string()));
        argv.push(name.to_string());
        self.run_account_tool(argv, None, &format!("cannot change the group {name}"))?;
        self.group_after_change(name, Some(gid))
    }

    fn create_group(&mut self, name: &str, desired: &DesiredGroup) -> Result<Group, ModuleError> {
        self.require_valid_name(GROUP, name)?;
        self.require_unused_id(GROUP, name, desired.gid, desired.non_unique)?;
        let gid = desired.gid.map_or_else(|| Value::unknown(format!("gid of {name}")), Value::from);
        let change = self.host.unknown_if_package_provides(
            Change::new(Action::Create, GROUP, name).field("gid", Value::Null, gid),
            HostObject::Group(name),
        );
        self.host.record_change(change);
        let program = ["lgroupadd", "groupadd", "addgroup"]
            .into_iter()
            .skip(usize::from(!desired.local))
            .find(|p| has_program(p))
            .unwrap_or("groupadd");
        let mut argv = vec![program.to_string()];
        if let Some(gid) = desired.gid {
            argv.extend(["-g".into(), gid.to_string()]);
        }
        if desired.system {
            argv.push(if program == "addgroup" { "-S" } else { "-r" }.into());
        }
        if program == "groupadd" {
            argv.extend(desired.non_unique.then(|| "-o".to_string()));
            for (key, value) in [("GID_MIN", desired.range.0), ("GID_MAX", desired.range.1)] {
                argv.extend(value.iter().flat_map(|v| ["-K".to_string(), format!("{key}={v}")]));
            }
        }
        argv.push(name.to_string());
        self.run_account_tool(argv, None, &format!("cannot create the group {name}"))?;
        self.group_after_change(name, desired.gid)
    }

    /// Returns the group after a change: re-read and verified in an apply, or recorded in the
    /// overlay in a plan.
    fn group_after_change(&mut self, name: &str, gid: Option<u32>) -> Result<Group, ModuleError> {
        if !self.host.is_live() {
            self.host.overlay().set_state(GROUP, name, Value::map([("gid", gid.into())]));
            return Ok(Group { name: name.to_string(), gid });
        }
        let found = self.group_named(name, true)?.filter(|g| gid.is_none() || g.gid == gid);
        found.ok_or_else(|| did_not_converge("group", name, &["gid".into()]))
    }

    /// Removes the group if it exists.
    pub fn remove_group(&mut self, name: &str, desired: &DesiredGroup) -> Result<(), ModuleError> {
        self.host.declare_resource(GROUP, name, true);
        let Some(found) = self.group_named(name, desired.local)? else { return Ok(()) };
        self.require_local_group("remove", name)?;
        if !desired.force && has_program("groupdel") {
            self.require_not_primary_group(&found)?;
        }
        self.host.record_change(Change::new(Action::Delete, GROUP, name).field(
            "gid",
            found.gid,
            Value::Null,
        ));
        let program = ["lgroupdel", "groupdel", "delgroup"]
            .into_iter()
            .skip(usize::from(!desired.local))
            .find(|p| has_program(p))
            .unwrap_or("groupdel");
        let mut argv = vec![program.to_string()];
        argv.extend((desired.force && program == "groupdel").then(|| "-f".to_string()));
        argv.push(name.to_string());
        self.run_account_tool(argv, None, &format!("cannot remove the group {name}"))?;
        if !self.host.is_live() {
            self.predict_memberships_removed(name)?;
            self.host.overlay().set_state(GROUP, name, Value::Null);
        } else if self.group_named(name, true)?.is_some() {
            return Err(did_not_converge("group", name, &["state".into()]));
        }
        Ok(())
    }
}
