//! Decides, before an undo changes anything on a machine, which resources it must leave as they are.
//!
//! Each user's agent assesses its own resources. The controller combines the assessments, because a
//! certificate and its key, or a file and its copy, may have been written by different users.

use super::model::Group;
use super::resource::Resource;
use crate::records::ledger::dependencies::with_dependencies;
use crate::records::ledger::encoding::is_default;
use crate::records::ledger::removal_check::LAST_COPY_REASON;
use protocol::kind::Kind;
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

/// What reverting one user's changes would do.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Assessment {
    pub(super) items: Vec<(Resource, Item)>,
    /// True if a log is missing or damaged.
    pub(super) has_missing_data: bool,
}

/// What reverting one resource would do. Defaults are not sent, because a tree has many items.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Item {
    /// Why it must not be reverted, whatever happens to the others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) objection: Option<String>,
    /// True if reverting it may give revoked access back.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) restores_access: bool,
    /// True if the content to restore is secret.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) restores_secret: bool,
    /// True if it is not in a state that this user's runs produced.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_changed_since: bool,
    /// True if only some of its changes can be reverted.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_partial: bool,
    /// True if it is already in its previous state.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_reverted: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_removal: bool,
    /// True if the runs have changed its content, or created or removed it.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) reverts_content: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) groups: Vec<Group>,
    /// It is reverted only if these are.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) needs: Vec<Resource>,
    /// The new account of a service that owns this file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) account: Option<Resource>,
    /// The previous content, if that cannot be restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) lost: Option<LostContent>,
    /// The current content, if reverting discards it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) discarded: Option<DiscardedContent>,
    /// The current target of a link, or the new paths that a file's current text names.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) references: Vec<Resource>,
    /// For a link: the target to restore, if that existed before the runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) previous_target: Option<Resource>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) is_previous_target_missing: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct LostContent {
    /// `None` for a tree that was too large to record.
    pub(super) fingerprint: Option<String>,
    /// True if the path was removed, so that its content may have been moved.
    pub(super) was_removed: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct DiscardedContent {
    pub(super) fingerprint: String,
    /// True if an apply can write it again.
    pub(super) is_reproducible: bool,
    /// The files that it was copied from, each with true if the copy must stay unless the undo
    /// restores that file.
    pub(super) sources: Vec<(Resource, bool)>,
}

/// The resources that an undo leaves as they are, each with the reason.
#[derive(Debug, Default)]
pub struct Holds {
    pub(super) held: Vec<(Resource, String)>,
    is_partial: bool,
    /// The mount points that the undo unmounts.
    unmounted: Vec<String>,
    /// The resources that stay only because `Caution` says so.
    revocations: Vec<String>,
    secrets: Vec<String>,
}

/// What an undo keeps although it could restore it.
#[derive(Debug, Clone, Copy)]
pub struct Caution {
    /// True if access that the runs have revoked stays revoked.
    pub keeps_revocations: bool,
    /// True if files keep their new secrets, because a server has the new one too.
    pub keeps_secrets: bool,
}

impl Holds {
    /// Combines the assessments of all users on one machine.
    pub fn decide(assessments: &[Assessment], caution: Caution) -> Holds {
        let items: Vec<_> = assessments.iter().flat_map(|assessment| &assessment.items).collect();
        let is_partial = assessments.iter().any(|assessment| assessment.has_missing_data)
            || items.iter().any(|(_, item)| item.is_partial);
        let held_anyway: HashSet<Resource> =
            Graph::new(&items).propagate().into_iter().map(|(resource, _)| resource).collect();
        let is_partial = is_partial || !held_anyway.is_empty();
        let mut graph = Graph::new(&items);
        let mut keep = |is_selected: &dyn Fn(&Item) -> bool, reason: &str| -> Vec<String> {
            let selected = items.iter().filter(|(resource, item)| {
                is_selected(item) && !item.is_reverted && !held_anyway.contains(resource)
            });
            let reason = format!("{reason}; to restore it anyway, pass `--restore-revoked`");
            graph.roots.extend(selected.clone().map(|(resource, _)| (resource, reason.clone())));
            selected.map(|(resource, _)| resource.label()).collect()
        };
        let revocations = keep(
            &|item| caution.keeps_revocations && item.restores_access,
            "it may give revoked access back",
        );
        let secrets = keep(
            &|item| caution.keeps_secrets && item.restores_secret,
            "its previous secret would not match the changed password",
        );
        let held = graph.propagate();
        let unmounted = items.iter().filter_map(|(resource, item)| {
            let path = resource.name_of(Kind::Mount).filter(|_| item.is_removal)?;
            held.iter().all(|(kept, _)| kept != resource).then(|| path.to_owned())
        });
        let unmounted = unmounted.collect();
        Holds { held, is_partial, unmounted, revocations, secrets }
    }

    /// Returns the labels of the resources that stay only out of `Caution`.
    pub fn kept_out_of_caution(&self) -> impl Iterator<Item = &String> {
        self.revocations.iter().chain(&self.secrets)
    }

    /// Returns true if a file keeps its new secret.
    pub fn keeps_secret(&self) -> bool {
        !self.secrets.is_empty()
    }

    /// Returns true if the undo unmounts a file system at or above this path.
    pub fn unmounts(&self, path: &str) -> bool {
        self.unmounted.iter().any(|mount_point| Path::new(path).starts_with(mount_point))
    }

    /// Returns true if a recorded resource cannot return to its previous state.
    pub fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Returns the label of each held resource, and the reason.
    pub fn reasons(&self) -> impl Iterator<Item = (String, String)> {
        self.held.iter().map(|(resource, reason)| (resource.label(), reason.clone()))
    }
}

/// How holding one resource affects the others.
#[derive(Default)]
struct Graph<'a> {
    /// The resources that are held for a reason of their own.
    roots: Vec<(&'a Resource, String)>,
    /// The resources to hold with a resource, each with the start of the reason.
    dependents: HashMap<&'a Resource, Vec<(&'a Resource, &'static str)>>,
    groups: HashMap<&'a Resource, Vec<&'a Group>>,
    members: HashMap<&'a Group, Vec<&'a Resource>>,
}

/// The previous contents that cannot be restored.
#[derive(Default)]
struct Losses<'a> {
    by_fingerprint: HashMap<&'a str, &'a Resource>,
    /// The lost paths and the directories above them.
    incomplete_paths: HashSet<PathBuf>,
    /// The removed trees that were not recorded.
    trees: HashMap<PathBuf, &'a Resource>,
    first_removed: Option<&'a Resource>,
}

impl<'a> Losses<'a> {
    fn new(items: &[&'a (Resource, Item)]) -> Losses<'a> {
        let mut losses = Losses::default();
        for &(resource, item) in items {
            let Some((lost, path)) = item.lost.as_ref().zip(resource.id.path()) else { continue };
            if lost.was_removed {
                losses.first_removed.get_or_insert(resource);
                losses.incomplete_paths.extend(path.ancestors().map(Path::to_owned));
            }
            match &lost.fingerprint {
                Some(fingerprint) => losses.by_fingerprint.insert(fingerprint, resource),
                None => losses.trees.insert(path, resource),
            };
        }
        losses
    }

    fn is_in_lost_tree(&self, resource: &Resource) -> bool {
        let path = resource.id.path().unwrap_or_default();
        path.ancestors().any(|directory| self.trees.contains_key(directory))
    }
}

impl<'a> Graph<'a> {
    fn new(items: &[&'a (Resource, Item)]) -> Graph<'a> {
        let select = |is_selected: fn(&Item) -> bool| -> HashSet<&'a Resource> {
            items.iter().filter(|pair| is_selected(&pair.1)).map(|pair| &pair.0).collect()
        };
        // If two users have changed a resource, only the later one finds the state that it left.
        let as_left = select(|item| !item.is_changed_since && !item.is_reverted);
        let restored = select(|item| item.reverts_content);
        let mut referrers: HashMap<PathBuf, Vec<&Resource>> = HashMap::new();
        for &(resource, item) in items {
            for path in item.references.iter().filter_map(|reference| reference.id.path()) {
                referrers.entry(path).or_default().push(resource);
            }
        }
        let (mut graph, losses) = (Graph::default(), Losses::new(items));
        for &(resource, item) in items.iter().filter(|pair| !pair.1.is_reverted) {
            if !(item.is_changed_since && as_left.contains(resource)) {
                graph.roots.extend(item.objection.clone().map(|reason| (resource, reason)));
            }
            match &item.account {
                // A new file that was edited is not removed, although it holds no other file.
                Some(account) if item.is_changed_since && !as_left.contains(resource) => {
                    graph.roots.push((account, format!("it owns {}", resource.label())))
                }
                Some(account) => graph.hold_with(resource, account, "it owns"),
                None => {}
            }
            for group in &item.groups {
                graph.groups.entry(resource).or_default().push(group);
                graph.members.entry(group).or_default().push(resource);
            }
            for needed in item.needs.iter().chain(&item.previous_target) {
                graph.hold_with(needed, resource, "it stays with");
            }
            if let Some(target) = &item.previous_target
                && (item.is_previous_target_missing && !restored.contains(target)
                    || target.id.path().is_some_and(|path| losses.incomplete_paths.contains(&path)))
            {
                let reason = format!("its previous target {} cannot be restored", target.label());
                graph.roots.push((resource, reason));
            }
            if let Some(path) = resource.id.path().filter(|_| item.is_removal) {
                for referrer in path.ancestors().filter_map(|path| referrers.get(path)).flatten() {
                    graph.hold_with(referrer, resource, "it is used by");
                }
            }
            graph.protect_last_copy(resource, item, &restored, &losses);
        }
        graph
    }

    fn hold_with(&mut self, cause: &'a Resource, resource: &'a Resource, reason: &'static str) {
        self.dependents.entry(cause).or_default().push((resource, reason));
    }

    /// Holds a file if its content might exist nowhere else after the undo.
    fn protect_last_copy(
        &mut self,
        resource: &'a Resource,
        item: &'a Item,
        restored: &HashSet<&Resource>,
        losses: &Losses<'a>,
    ) {
        let Some(content) = &item.discarded else { return };
        let mut original = losses.by_fingerprint.get(content.fingerprint.as_str()).copied();
        for (source, is_needed) in &content.sources {
            if restored.contains(source) {
                self.hold_with(source, resource, LAST_COPY_REASON);
            } else if *is_needed || losses.is_in_lost_tree(source) {
                original = Some(source);
            }
        }
        // An archive, for example, does not reveal which files it contains.
        if item.is_removal && !content.is_reproducible && content.sources.is_empty() {
            original = original.or(losses.first_removed);
        }
        if let Some(original) = original {
            self.roots.push((resource, format!("{LAST_COPY_REASON} {}", original.label())));
        }
    }

    /// Returns the roots and everything that is held with them.
    fn propagate(mut self) -> Vec<(Resource, String)> {
        let held = with_dependencies(self.roots, |resource, _| {
            let label = resource.label();
            let dependents = self.dependents.remove(resource).unwrap_or_default().into_iter();
            let mut needs: Vec<_> =
                dependents.map(|(other, reason)| (other, format!("{reason} {label}"))).collect();
            for group in self.groups.remove(resource).unwrap_or_default() {
                let reason = match group {
                    Group::Handler(name) => format!("it stays with {label}: both notify `{name}`"),
                    Group::Restart(service) => {
                        format!("it stays with {label}: both may be read by {service}")
                    }
                    Group::KeyPair(_) => {
                        format!("it stays with {label}: certificates and keys must match")
                    }
                };
                let members = self.members.remove(group).unwrap_or_default();
                needs.extend(members.into_iter().map(|member| (member, reason.clone())));
            }
            needs
        });
        held.into_iter().map(|(resource, reason)| (resource.clone(), reason)).collect()
    }
}
