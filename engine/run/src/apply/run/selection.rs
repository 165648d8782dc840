//! `--target`: limits a run to certain hosts, or to individual resources on them. The hosts' other
//! tasks are only planned, so that their results are available to later tasks.

use super::Run;
use inventory::Inventory;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use protocol::change::ResourcePattern;
use std::collections::HashSet;
use std::sync::Mutex;

/// The value of one `--target`.
#[derive(Debug, Clone, PartialEq)]
pub struct TargetFilter {
    /// The original argument.
    pub text: String,
    /// The selected hosts.
    pub hosts: Vec<String>,
    /// The selected resource, or `None` for all.
    pub resource: Option<ResourcePattern>,
}

impl TargetFilter {
    /// Parses `HOST[:RESOURCE]`. The host may be a pattern. The resource name may be preceded by
    /// its kind: `unit nginx.service`.
    ///
    /// # Errors
    /// If no host matches.
    pub fn parse(text: &str, inventory: &Inventory) -> Result<TargetFilter> {
        let colons = text.match_indices(':').map(|(index, _)| index);
        // Host names may contain colons, as IPv6 addresses do.
        let host_name_end = std::iter::once(text.len())
            .chain(colons.clone().rev())
            .find(|index| inventory.hosts.contains_key(&text[..*index]));
        let end = host_name_end.or_else(|| colons.clone().next()).unwrap_or(text.len());
        let (pattern, rest) = text.split_at(end);
        let hosts = inventory.select(pattern)?;
        if hosts.is_empty() {
            let error = Diagnostic::input(format!("`--target {text}` matches no host"));
            let error = error.suggest_similar(pattern, inventory.hosts.keys().map(String::as_str));
            return Err(Box::new(
                error.hint("use HOST or HOST:RESOURCE, such as `web-1:/etc/motd`"),
            ));
        }
        let resource = rest.strip_prefix(':').map(str::trim).filter(|name| !name.is_empty());
        let resource = resource.map(|name| match name.split_once(' ') {
            Some((kind, name)) if !kind.contains('/') => {
                ResourcePattern { kind: kind.into(), name: name.trim().into() }
            }
            _ => ResourcePattern { kind: "*".into(), name: name.into() },
        });
        Ok(TargetFilter { text: text.to_owned(), hosts, resource })
    }
}

/// The kind of a target that selects the tasks of a role, as `--role` does.
pub const ROLE_TARGET: &str = "tasks-of";

/// Tracks what the options that select part of a run have matched, so that an option that matches
/// nothing can be reported at the end.
pub(crate) struct SelectionState {
    /// The `--target` resources that matched a task.
    pub(crate) matched_targets: Mutex<HashSet<ResourcePattern>>,
    /// The name given to `--start-at-task`. Cleared once that task is found.
    pub(crate) start_at: Mutex<Option<String>>,
}

impl SelectionState {
    pub(crate) fn new(start_at: Option<String>) -> SelectionState {
        SelectionState { matched_targets: Mutex::default(), start_at: Mutex::new(start_at) }
    }
}

/// Returns the resources that `--target` limits a task to on a host, or `None` if there is no limit.
/// `is_in_role` tells whether the task belongs to the role with a name.
pub(crate) fn targeted_resources(
    run: &Run,
    host: &str,
    is_in_role: impl Fn(&str) -> bool,
) -> Option<Vec<ResourcePattern>> {
    if run.options.targets.is_empty() {
        return None;
    }
    let host_filters: Vec<&TargetFilter> = run
        .options
        .targets
        .iter()
        .filter(|filter| filter.hosts.iter().any(|other| other == host))
        .collect();
    if host_filters.iter().any(|filter| filter.resource.is_none()) {
        return None;
    }
    let (roles, resources): (Vec<_>, _) = host_filters
        .into_iter()
        .filter_map(|filter| filter.resource.clone())
        .partition(|resource| resource.kind == ROLE_TARGET);
    let matched: Vec<_> = roles.into_iter().filter(|role| is_in_role(&role.name)).collect();
    if matched.is_empty() {
        return Some(resources);
    }
    lock(&run.selection.matched_targets).extend(matched);
    None
}

impl Run {
    /// Returns an error for a targeted resource that no task manages. A run that has not reached
    /// every task cannot tell, and has its own exit code.
    pub(crate) fn unmatched_target_error(&self) -> Option<Diagnostic> {
        let matched = lock(&self.selection.matched_targets);
        let filter = self.options.targets.iter().find(|filter| {
            filter.resource.as_ref().is_some_and(|resource| !matched.contains(resource))
                && !filter.hosts.iter().any(|host| self.progress.has_failed(host))
        })?;
        if let Some(role) = filter.resource.as_ref().filter(|target| target.kind == ROLE_TARGET) {
            let summary = format!("`--role {}`: no selected host has this role", role.name);
            return Some(Diagnostic::input(summary));
        }
        let error = Diagnostic::input(format!(
            "`--target {}`: no task on {} manages this resource",
            filter.text,
            filter.hosts.join(", ")
        ));
        Some(error.hint("write the resource as a plan shows it: `+ file /etc/motd`"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_and_resources_are_distinguished() {
        let inventory = Inventory::read(&["web-1,web-2,::1,".to_string()]).unwrap();
        let filter = |text: &str| {
            let TargetFilter { hosts, resource, .. } =
                TargetFilter::parse(text, &inventory).unwrap();
            format!(
                "{} {}",
                hosts.join(","),
                resource.map_or_else(String::new, |named| format!("{}|{}", named.kind, named.name))
            )
        };
        assert_eq!(filter("web-1"), "web-1 ");
        assert_eq!(filter("web-*:/etc/a b:c"), "web-1,web-2 *|/etc/a b:c");
        assert_eq!(filter("web-2:unit nginx.service"), "web-2 unit|nginx.service");
        assert_eq!(filter("::1:/x"), "::1 *|/x");
        assert!(TargetFilter::parse("web:/x", &inventory).is_err());
    }
}
