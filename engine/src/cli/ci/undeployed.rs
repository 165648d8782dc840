//! Finds what a change affects, but a deployment leaves out: other inventories, hosts, playbooks or tags.

use super::git;
use plan::HostResult;
use plan::document::PlanDocument;
use plan::review::{Entry, Scope, merge_entries};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

/// The inventory sources of a deployment.
struct DeployedInventory {
    repository: PathBuf,
    sources: Vec<PathBuf>,
}

impl DeployedInventory {
    fn of(deployed: &PlanDocument) -> DeployedInventory {
        let repository = PathBuf::from(git(&["rev-parse", "--show-toplevel"]).trim_end());
        let sources = deployed.command.inventory.iter();
        let sources = sources.filter_map(|source| locate(&repository, Path::new(""), source));
        DeployedInventory { sources: sources.collect(), repository }
    }

    /// One of two sources may be a directory that holds the other.
    fn overlaps(&self, scope: &Scope) -> bool {
        let directory = self.repository.join(&scope.directory);
        let mut paths =
            scope.inventory.iter().filter_map(|it| locate(&self.repository, &directory, it));
        paths.any(|path| {
            self.sources.iter().any(|own| own.starts_with(&path) || path.starts_with(own))
        })
    }
}

/// A diff names a source relative to its project's directory, or to the repository.
fn locate(repository: &Path, directory: &Path, source: &str) -> Option<PathBuf> {
    [directory, repository].iter().find_map(|parent| parent.join(source).canonicalize().ok())
}

fn scopes(diff: &PlanDocument) -> impl Iterator<Item = &Scope> {
    diff.review.iter().flat_map(|review| &review.scopes)
}

/// Returns true if a diff of all affected playbooks includes the inventory of the `deployed` diff.
pub(super) fn covers(whole: &PlanDocument, deployed: &PlanDocument) -> bool {
    let inventory = DeployedInventory::of(deployed);
    scopes(whole).any(|scope| inventory.overlaps(scope))
}

/// Returns what a result changes. A guess names no resource, because nothing is known about it.
fn subjects(result: &HostResult<'_>) -> Vec<String> {
    if result.row.guess.is_some() || result.row.changes.is_empty() {
        return vec![format!("task {}", result.task.name)];
    }
    result.row.changes.iter().map(|change| format!("{} {}", change.kind, change.name)).collect()
}

/// Returns the results of a diff of all affected playbooks that the `deployed` diff lacks.
pub(super) fn find(whole: &PlanDocument, deployed: &PlanDocument) -> Vec<Entry> {
    let inventory = DeployedInventory::of(deployed);
    let mut covered = HashSet::new();
    for result in deployed.plan.results() {
        covered.extend(subjects(&result).into_iter().map(|subject| (result.host, subject)));
    }
    // The plays that were evaluated under an assumption come last, and belong to no scope.
    let play_scopes: Vec<(&Scope, bool)> = scopes(whole)
        .flat_map(|scope| {
            let is_deployed = scope.inventory.is_empty() || inventory.overlaps(scope);
            std::iter::repeat_n((scope, is_deployed), scope.play_count)
        })
        .collect();
    let mut entries = Vec::new();
    for result in whole.plan.results() {
        let Some((scope, is_deployed)) = play_scopes.get(result.play_index) else { continue };
        // A name that several inventories have is followed by its own.
        let host = result.host.split(" (").next().unwrap_or_default();
        let place = &result.task.place;
        let origin = match scope.inventory.join(", ") {
            _ if *is_deployed => {
                format!("from `{}`", place.rsplit_once(':').map_or(&**place, |it| it.0))
            }
            sources => format!("in `{}`", Path::new(&scope.directory).join(sources).display()),
        };
        let doubt = if result.row.is_unknown() { "possibly, " } else { "" };
        for description in subjects(&result) {
            if !is_deployed || !covered.contains(&(host, description.clone())) {
                let condition = Some(format!("{doubt}{origin}"));
                entries.push(Entry { description, condition, hosts: vec![host.to_owned()] });
            }
        }
    }
    merge_entries(entries)
}
