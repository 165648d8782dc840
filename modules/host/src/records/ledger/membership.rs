//! A user's membership of a group is a resource of its own, because a task with `append` or without
//! `groups` never takes it away. Its name is `USER:GROUP`.

use super::model::MEMBERSHIP_KIND;
use super::replay::ModuleRegistry;
use crate::Host;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};

/// Returns the user and the group.
pub(super) fn parse(name: &str) -> Option<(&str, &str)> {
    name.split_once(':')
}

impl Host {
    /// Declares the groups that a task lists for a user who is in `current`.
    pub(crate) fn declare_memberships(
        &mut self,
        user: &str,
        listed: &[String],
        current: &[String],
    ) {
        for group in listed.iter().filter(|group| !group.is_empty()) {
            let name = format!("{user}:{group}");
            self.track_existence(MEMBERSHIP_KIND, &name, current.contains(group));
            self.track_declared(MEMBERSHIP_KIND, &name, false);
        }
    }
}

pub(super) fn exists(host: &mut Host, name: &str) -> Result<bool, ModuleError> {
    let Some((user, group)) = parse(name) else { return Ok(false) };
    Ok(host
        .accounts()
        .user(user)?
        .is_some_and(|user| user.groups.iter().any(|other| other == group)))
}

pub(super) fn remove(
    host: &mut Host,
    modules: ModuleRegistry<'_>,
    name: &str,
) -> Result<(), ModuleError> {
    let Some((user, group)) = parse(name) else { return Ok(()) };
    let Some(account) = host.accounts().user(user)? else { return Ok(()) };
    let others = account
        .groups
        .iter()
        .filter(|other| *other != group)
        .map(|other| Value::str(other.as_str()));
    let args = Map::from_iter([
        ("name".into(), user.into()),
        ("groups".into(), Value::list(others)),
        ("create_home".into(), false.into()),
    ]);
    (modules.run)(host, "user", &args).map(drop)
}
