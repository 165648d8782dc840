//! Describes one user's part of a machine's record, and where the other parts are.

use super::gaps::{self, RecordGap};
use super::generations::Generation;
use super::model::Ledger;
use super::source::InventoryId;
use crate::Host;
use crate::state_files::{run_lock, store};
use indexmap::IndexSet;
use protocol::ledger::TaskOwner;
use protocol::name_service::{self, Key, PasswdEntry};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Where a user's records are, relative to the home directory.
const STATE_DIRECTORY: &str = ".local/state/engine";

/// One user's part of a machine's record, for all projects and host names.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct PartSummary {
    /// The user.
    pub user: String,
    /// The user's home directory.
    pub home: Option<String>,
    /// False for a user who has nowhere to keep records.
    pub keeps_records: bool,
    /// True if the user is not root, and root may have records.
    pub root_has_records: bool,
    /// The users in whose homes this user can see records.
    pub other_users: BTreeSet<String>,
    /// The projects and host names.
    pub deployments: Vec<DeploymentSummary>,
    /// The inventories that their tasks were applied with.
    pub inventories: Vec<(TaskOwner, InventoryId)>,
    /// The recorded runs, oldest first.
    pub generations: Vec<Generation>,
    /// The projects and host names that have the journal of a run which has not ended.
    pub unended: Vec<TaskOwner>,
    /// For root: tells this ledger from a copy of it on a clone of the machine.
    pub location: Option<String>,
    /// The traces of runs that the ledger lacks.
    pub gaps: Vec<RecordGap>,
}

/// The users that a project has used on a host.
#[derive(Debug, Serialize, Deserialize)]
pub struct DeploymentSummary {
    /// The project and the inventory host.
    pub owner: TaskOwner,
    /// The users that its tasks become.
    pub users: BTreeSet<String>,
    /// The users that its tasks used to become, and those that its plays log in as.
    pub other_users: BTreeSet<String>,
}

impl Ledger {
    pub(super) fn part_summary(&self, host: &mut Host) -> PartSummary {
        let uid = rustix::process::geteuid().as_raw();
        let deployments: Vec<DeploymentSummary> = self
            .deployments
            .iter()
            .map(|deployment| DeploymentSummary {
                owner: deployment.owner(),
                users: deployment.users.clone(),
                other_users: &deployment.former_users | &deployment.logins,
            })
            .collect();
        let has_unended_run = |owner: &TaskOwner| {
            super::journal::open_runs(owner).iter().any(|run| self.find_run(run).is_none())
        };
        PartSummary {
            user: host.account_lookup().user_name(uid).unwrap_or_else(|_| uid.to_string()),
            home: std::env::var("HOME").ok(),
            keeps_records: store::state_file_path("").is_some(),
            // A killed run leaves undo data without a ledger.
            root_has_records: store::root_may_have("ledger.json") || store::root_may_have("undo"),
            other_users: users_with_records(),
            unended: deployments
                .iter()
                .map(|summary| summary.owner.clone())
                .filter(has_unended_run)
                .collect(),
            deployments,
            inventories: self.inventories(),
            generations: self.generations(),
            gaps: gaps::find(),
            location: ledger_location().filter(|_| uid == 0),
        }
    }

    /// Returns the inventories that each deployment has tasks from.
    pub(super) fn inventories(&self) -> Vec<(TaskOwner, InventoryId)> {
        let mut all = Vec::new();
        for deployment in &self.deployments {
            let used: IndexSet<&InventoryId> =
                deployment.tasks.iter().map(|task| &task.source.inventory).collect();
            all.extend(
                used.into_iter()
                    .filter(|id| !id.is_empty())
                    .map(|id| (deployment.owner(), id.clone())),
            );
        }
        all
    }
}

/// Identifies the state directory on the running kernel. A clone may have kept everything on the disk,
/// even the machine ID.
fn ledger_location() -> Option<String> {
    let directory = std::fs::metadata(store::state_file_path("")?).ok()?;
    Some(format!("{} {} {}", run_lock::boot_id(), directory.dev(), directory.ino()))
}

/// Returns the users who have, or may have, records in their homes. An explicit state
/// directory is a record of its own, so it has no other parts.
fn users_with_records() -> BTreeSet<String> {
    if std::env::var_os("XDG_STATE_HOME").is_some() {
        return BTreeSet::new();
    }
    name_service::local_accounts::<PasswdEntry>()
        .into_iter()
        .chain(directory_users_with_state())
        .filter(|user| {
            let directory = Path::new(&user.home).join(STATE_DIRECTORY);
            user.uid != 0
                && std::fs::metadata(&directory).is_ok_and(|stat| stat.uid() == user.uid)
                && ["ledger.json", "undo"]
                    .iter()
                    .any(|name| directory.join(name).try_exists().unwrap_or(true))
        })
        .map(|user| user.name)
        .collect()
}

/// Returns the owners of the state directories in `/home/USER` and `/home/DOMAIN/USER`, because a
/// directory's users cannot be listed.
fn directory_users_with_state() -> Vec<PasswdEntry> {
    if !name_service::has_directory::<PasswdEntry>() || has_network_homes() {
        return Vec::new();
    }
    let children = |path: &Path| std::fs::read_dir(path).into_iter().flatten().flatten();
    let mut homes = Vec::new();
    for entry in children(Path::new("/home")) {
        if entry.metadata().is_ok_and(|stat| stat.is_dir() && stat.uid() == 0) {
            homes.extend(children(&entry.path()));
        } else {
            homes.push(entry);
        }
    }
    let states = homes.iter().filter_map(|home| home.path().join(STATE_DIRECTORY).metadata().ok());
    states.filter_map(|stat| name_service::user(Key::Id(stat.uid()))).collect()
}

/// Returns true if a search of `/home` could mount or visit the homes of a whole company.
fn has_network_homes() -> bool {
    let Ok(mounts) = std::fs::read("/proc/self/mounts") else { return true };
    String::from_utf8_lossy(&mounts).lines().any(|line| {
        let mut fields = line.split(' ').skip(1);
        fields.next().is_some_and(|path| Path::new(path).starts_with("/home"))
            && matches!(fields.next(), Some("autofs" | "nfs" | "nfs4" | "cifs"))
    })
}
