//! Changing a user's ID or primary group also changes the files in the home directory. An undo
//! therefore compares those files as if the account were already restored.

use super::history::History;
use super::model::{State, field};
use super::observe::{ObserveOptions, observe};
use super::resource::Resource;
use crate::Host;
use protocol::model::kind::Kind;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

/// The changes of ownership that restoring the accounts makes.
#[derive(Default)]
pub(super) struct HomeOwners(Vec<OwnerChange>);

struct OwnerChange {
    home: PathBuf,
    field: &'static str,
    from: Vec<String>,
    to: String,
}

impl HomeOwners {
    /// Finds the changes. An account that cannot be read is reported by the step that restores it.
    pub(super) fn find(host: &mut Host, history: &History) -> HomeOwners {
        let mut found = Vec::new();
        for (user, changes) in &history.resources {
            if user.kind() != Some(Kind::User) {
                continue;
            }
            let Ok(current) = observe(host, user, ObserveOptions::CONTENT) else { continue };
            let target = changes.restore_target(&current.state);
            let Some((current, wanted)) = current.state.zip(target.state) else { continue };
            let Ok(home) = std::fs::canonicalize(field(&current, "home")) else { continue };
            // `usermod` leaves a home directory alone if it belongs to somebody else.
            let owner = home.metadata().map(|home| home.uid().to_string()).unwrap_or_default();
            let owns_home =
                owner == field(&current, "uid") || changes.values("uid").any(|uid| uid == owner);
            if target.obstacle.is_some() || !owns_home {
                continue;
            }
            let (from, to) =
                (changes.values("uid").map(str::to_owned).collect(), field(&wanted, "uid"));
            found.push(OwnerChange { home: home.clone(), field: "uid", from, to: to.to_owned() });
            let mut gid =
                |name: &str| Some(host.account_lookup().group_id(name).ok()??.to_string());
            if let Some(to) = gid(field(&wanted, "group")) {
                let from = changes.values("group").filter_map(gid).collect();
                found.push(OwnerChange { home, field: "gid", from, to });
            }
        }
        found.retain(|change| change.from.iter().any(|id| *id != change.to));
        HomeOwners(found)
    }

    /// Gives a path's state the owner and group that it has once the accounts are restored.
    pub(super) fn adjust(&self, resource: &Resource, state: &mut State) {
        for change in &self.0 {
            if resource.id.path().is_some_and(|path| path.starts_with(&change.home))
                && let Some(id) = state.as_mut().and_then(|state| state.get_mut(change.field))
                && change.from.contains(id)
            {
                id.clone_from(&change.to);
            }
        }
    }
}
