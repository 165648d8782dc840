//! Finds the changes of ownership that restoring the accounts makes.

use crate::Host;
use crate::records::ledger::undo::history::History;
use crate::records::ledger::undo::home_owners::{HomeOwners, OwnerChange};
use crate::records::ledger::undo::model::field;
use crate::records::ledger::undo::observe::{ObserveOptions, observe};
use protocol::kind::Kind;
use std::os::unix::fs::MetadataExt;

/// Finds the changes. An account that cannot be read is reported by the step that restores it.
pub(super) fn find_home_owners(host: &mut Host, history: &History) -> HomeOwners {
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
        let mut gid = |name: &str| Some(host.account_lookup().group_id(name).ok()??.to_string());
        if let Some(to) = gid(field(&wanted, "group")) {
            let from = changes.values("group").filter_map(gid).collect();
            found.push(OwnerChange { home, field: "gid", from, to });
        }
    }
    found.retain(|change| change.from.iter().any(|id| *id != change.to));
    HomeOwners(found)
}
