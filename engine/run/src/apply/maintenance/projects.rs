//! `engine project`: changes who owns resources in the hosts' records, and nothing else.

use super::record::MachineRecord;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::GroupedWarnings;
use futures::future::{BoxFuture, join_all};
use host::ledger::{Adoption, Query, Verdict};
use indexmap::IndexMap;
use language::diagnostic::Result;
use protocol::change::ResourcePattern;
use protocol::ledger::TaskOwner;
use std::collections::BTreeMap;

/// The kind and name of resources, by an opaque key.
pub type Adoptable = BTreeMap<String, String>;

/// A longer command would be harder to read than its own list of resources.
const MAX_NAMED_RESOURCES: usize = 5;

impl Run {
    /// Returns the `engine project settle` command that selects these resources, without its verdict.
    pub(crate) fn settle_command(&self, project: Option<&str>, labels: &[String]) -> String {
        let mut command = "engine project settle".to_owned();
        let mut add = |option: &str, value: &str| {
            command += &format!(" {option} {}", transport::quote(value));
        };
        for source in &language::locks::read(&self.fleet.inventory).sources {
            add("-i", &source.to_string_lossy());
        }
        project.iter().for_each(|project| add("--project", project));
        if labels.len() > MAX_NAMED_RESOURCES {
            add("--resource", "* *");
        } else {
            labels.iter().for_each(|label| add("--resource", label));
        }
        command
    }

    /// Returns the two ways to end the report of these resources. `can_drop` is true if a prune can
    /// remove them once they are settled.
    pub(super) fn settle_hints(
        &self,
        project: Option<&str>,
        labels: &[String],
        can_drop: bool,
    ) -> Vec<String> {
        let settle = self.settle_command(project, labels);
        let removal = if can_drop {
            format!("to let the next prune remove it: `{settle} --drop`")
        } else {
            "to remove it, add a task with `state: absent`".to_owned()
        };
        vec![removal, format!("to keep it: `{settle} --keep`")]
    }

    /// Renames a project in the hosts' ledgers, or removes it if `new_name` is `None`. Returns the
    /// number of its tasks on each host, summed over all users.
    pub fn rename_project<'a>(
        &'a self,
        hosts: &'a [String],
        project: &'a str,
        new_name: Option<&'a str>,
    ) -> BoxFuture<'a, Vec<(String, Result<usize>)>> {
        let rename = move |host: &'a String| async move {
            (host.clone(), self.rename_on_host(host, project, new_name).await)
        };
        Box::pin(join_all(hosts.iter().map(rename)))
    }

    async fn rename_on_host(
        &self,
        host: &str,
        project: &str,
        new_name: Option<&str>,
    ) -> Result<usize> {
        let mut count = 0;
        for part in self.read_project_record(host, project).await?.parts {
            let (connection, user) = &part.login;
            let _permit = self.limits.forks.acquire().await;
            count +=
                self.remotes.rename_project(connection, user.as_ref(), project, new_name).await?;
        }
        Ok(count)
    }

    /// Reads a host's record, and fails if a part that may have the project cannot be read.
    async fn read_project_record(&self, host: &str, project: &str) -> Result<MachineRecord> {
        let record = self.read_record(host).await?;
        let is_found = record.deployments(Some(project)).next().is_some();
        if let Some(part) = record
            .unread
            .iter()
            .find(|part| !is_found || record.has_used(Some(project), &part.user))
        {
            return Err(part.error.clone());
        }
        let warnings = GroupedWarnings::default();
        record.warn_about_unread_parts(&warnings);
        warnings.emit(self);
        Ok(record)
    }

    /// Lists the matching resources that the project manages on each host and did not create. With
    /// `reviewed`, makes the project the owner of those resources.
    /// With a `settlement`, lists or settles undecided resources instead.
    pub fn adopt<'a>(
        &'a self,
        hosts: &'a [String],
        patterns: &'a [ResourcePattern],
        settlement: Option<Verdict>,
        reviewed: Option<&'a IndexMap<String, Adoptable>>,
    ) -> BoxFuture<'a, Vec<Result<Adoptable>>> {
        let adopt = |host: &'a String| {
            self.adopt_on_host(host, patterns, settlement, reviewed.and_then(|all| all.get(host)))
        };
        Box::pin(join_all(hosts.iter().map(adopt)))
    }

    async fn adopt_on_host(
        &self,
        host: &str,
        patterns: &[ResourcePattern],
        settlement: Option<Verdict>,
        reviewed: Option<&Adoptable>,
    ) -> Result<Adoptable> {
        let project = self.options.project.clone().unwrap_or_default();
        let record = self.read_project_record(host, &project).await?;
        let query = Query::Adopt(Box::new(Adoption {
            owner: TaskOwner { project, host: record.recorded_name },
            scope: self.scope_on(host),
            patterns: patterns.to_vec(),
            settlement,
            reviewed: reviewed.map(|resources| resources.keys().cloned().collect()),
        }));
        let mut resources = Adoptable::new();
        for part in &record.parts {
            resources.extend(self.query_ledger::<Adoptable>(&part.login, &query).await?);
        }
        Ok(resources)
    }
}
