//! Recognises the run's inventory in records that have it under another path.

use super::commit::{is_ignored, was_ever_tracked};
use super::queries::parse_answer;
use super::source::HOST_LIST;
use crate::apply::run::Run;
use crate::apply::run::connection_options::connection_variable;
use crate::vars::HostScope;
use host::ledger::{InventoryId, PartSummary, Query};
use indexmap::IndexSet;
use language::diagnostic::Diagnostic;
use language::locks::{lock, read};
use protocol::ledger::TaskOwner;
use std::path::Path;

/// The variable that lists other paths of the current inventory.
const ALIASES: &str = "engine_inventory_aliases";

/// What suggests that a recorded inventory is the current one.
enum Evidence {
    /// Both exist side by side.
    None,
    /// It is missing here, or is a part of the current one. It may still be in use elsewhere.
    Weak,
    /// It was deleted from git, or was a temporary file.
    Strong,
}

fn evidence(root: &Path, current: &[String], other: &[String]) -> Evidence {
    let is_missing = |source: &String| !root.join(source).exists();
    let is_deleted = |source: &String| {
        is_missing(source)
            && (Path::new(source).starts_with(std::env::temp_dir())
                || was_ever_tracked(root, source))
    };
    let is_included = |source: &String| {
        current.iter().any(|parent| root.join(source).starts_with(root.join(parent)))
    };
    let mut replaced = other.iter().filter(|source| !current.contains(source)).peekable();
    if replaced.peek().is_some() && replaced.all(is_deleted) {
        Evidence::Strong
    } else if current == [HOST_LIST]
        || other.iter().all(|source| is_missing(source) || is_included(source))
    {
        Evidence::Weak
    } else {
        Evidence::None
    }
}

impl Run {
    /// Like `find_former_inventories`, for the parts of the running agents. They are queried only if
    /// they have `recorded` another inventory.
    pub(super) async fn query_former_inventories(
        &self,
        host: &str,
        recorded: &[(TaskOwner, InventoryId)],
    ) -> bool {
        if recorded.iter().all(|(_, inventory)| inventory == self.inventory_id()) {
            return false;
        }
        let parts = self.running_parts(host).await;
        self.find_former_inventories(host, &parts.iter().collect::<Vec<_>>())
    }

    /// Returns true if an inventory that is recorded on a host is this run's, or is unknown.
    pub(super) async fn is_own_inventory(&self, host: &str, other: &InventoryId) -> bool {
        let (root, current) = self.inventory_root_and_id();
        let is_covered = || self.scope_on(host).covers_inventory(other);
        // The ledger may lack the inventory: a run that was killed has left only its handlers.
        if is_covered()
            || self.is_inventory_alias(host, other)
            || matches!(evidence(root, current, other), Evidence::Strong)
        {
            return true;
        }
        let parts = self.running_parts(host).await;
        self.find_former_inventories(host, &parts.iter().collect::<Vec<_>>());
        is_covered()
    }

    fn is_inventory_alias(&self, host: &str, other: &[String]) -> bool {
        let aliases = self.list_variable(host, ALIASES);
        other.iter().all(|source| aliases.contains(source))
    }

    /// Returns the parts of the record that the running agents keep.
    pub(super) async fn running_parts(&self, host: &str) -> Vec<PartSummary> {
        let mut parts = Vec::new();
        for pending in self.query_running_agents(host, &Query::Summary).await {
            // A ledger that cannot be read is reported when the run is recorded.
            if let Ok(summary) =
                pending.wait().await.and_then(|answer| parse_answer::<PartSummary>(host, &answer))
            {
                parts.push(summary);
            }
        }
        parts
    }

    /// Finds the inventories in a host's record that are this run's. Returns true if there are any.
    pub(crate) fn find_former_inventories(&self, host: &str, parts: &[&PartSummary]) -> bool {
        let Some(project) = &self.options.project else { return false };
        let (root, current) = self.inventory_root_and_id();
        let playbooks = self.scope_on(host).playbooks;
        let runs = || parts.iter().flat_map(|part| &part.generations);
        let is_related = |owner: &TaskOwner| {
            let is_project = owner.project == *project
                || self.options.former_project_names.contains(&owner.project)
                || runs().any(|run| {
                    run.project == owner.project && !run.playbooks.is_disjoint(&playbooks)
                });
            is_project
                && (owner.host == host
                    || !read(&self.fleet.inventory).hosts.contains_key(&owner.host))
        };
        let recorded =
            parts.iter().flat_map(|part| &part.inventories).filter(|(owner, _)| is_related(owner));
        let recorded: IndexSet<&InventoryId> = recorded.map(|(_, inventory)| inventory).collect();
        let mut former = Vec::new();
        for other in recorded.iter().copied().filter(|other| *other != current) {
            // Whoever has used the inventory from this controller would still have it.
            let was_used_here =
                runs().any(|run| run.inventory == *other && run.by == remote::user_at_machine());
            // An ignored file may exist in another clone.
            let is_private = || other.iter().any(|source| is_ignored(root, source));
            match evidence(root, current, other) {
                _ if self.is_inventory_alias(host, other) => former.push(other.clone()),
                Evidence::Strong => former.push(other.clone()),
                Evidence::Weak if was_used_here && recorded.len() == 1 && !is_private() => {
                    former.push(other.clone())
                }
                Evidence::Weak => self.warn_about_other_inventory(other),
                Evidence::None if !recorded.contains(current) => {
                    self.warn_about_other_inventory(other)
                }
                Evidence::None => {}
            }
        }
        tracing::debug!(host, ?former, "looked for other paths of the inventory");
        let has_found_any = !former.is_empty();
        lock(&self.records.source.former_inventories)
            .entry(host.to_owned())
            .or_default()
            .extend(former);
        has_found_any
    }

    /// Returns a host variable that is a list or comma-separated text.
    pub(super) fn list_variable(&self, host: &str, name: &str) -> Vec<String> {
        match connection_variable(self, &HostScope::of_host(&self.fleet, host), name) {
            Ok(Some(value)) => match value.as_list() {
                Some(items) => items.iter().map(ToString::to_string).collect(),
                None => value.to_string().split(',').map(str::to_owned).collect(),
            },
            Ok(None) => Vec::new(),
            Err(error) => {
                self.warn(*error);
                Vec::new()
            }
        }
    }

    fn warn_about_other_inventory(&self, other: &[String]) {
        let paths = other.join(",");
        let warning = Diagnostic::input(format!(
            "this project was also applied with the inventory {paths}, whose resources are left alone"
        ));
        self.warn(
            warning.hint(format!(
                "if that is the same environment, list it in the variable `{ALIASES}`"
            )),
        );
    }
}
