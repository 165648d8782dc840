//! Adds the results of an assumption to a report.

use crate::cli::diff::outcome::Outcome;
use plan::PlannedPlay;
use plan::document::PlanDocument;
use plan::event::{Changed, Status};
use plan::review::{ChangedFile, FileStatus};
use serde_json::json;
use std::collections::{BTreeSet, HashSet};
use std::path::Path;

/// What an evaluation under an assumption has found, and the report did not have. It has nothing that
/// is no longer declared, because a playbook that was not evaluated again may still declare it.
pub(in crate::cli::diff) struct Assumed {
    /// A phrase such as `on a typical Debian 12 host`.
    label: String,
    plays: Vec<PlannedPlay>,
    failures: BTreeSet<String>,
    /// The changed files that have effects under the assumption.
    files: Vec<ChangedFile>,
    placeholders: Vec<String>,
}

impl Assumed {
    pub(super) fn new(label: String, found: Outcome, report: &Outcome) -> Assumed {
        let earlier = report.assumed.iter().flat_map(|assumed| &assumed.plays);
        let (mut shown, mut certain, mut places) = (HashSet::new(), HashSet::new(), HashSet::new());
        for task in report.comparison.plan.plays.iter().chain(earlier).flat_map(|play| &play.tasks)
        {
            places.insert(&task.place);
            for (host, row) in &task.hosts {
                shown.extend(
                    row.changes.iter().map(|change| json!([task.place, host, change]).to_string()),
                );
                certain.extend((!row.is_unknown()).then_some((task.place.clone(), host.clone())));
            }
        }
        let is_made_up = |host: &String| {
            found.project.placeholders.contains(host) && !report.project.placeholders.contains(host)
        };
        let (mut plan, mut failures) = (found.comparison.plan, BTreeSet::new());
        for play in &mut plan.plays {
            for task in &mut play.tasks {
                task.hosts.retain(|host, row| {
                    if certain.contains(&(task.place.clone(), host.clone()))
                        || is_made_up(host) && places.contains(&task.place)
                    {
                        return false;
                    }
                    if row.failed {
                        let reason = row.reason.iter().flat_map(|text| text.lines()).next();
                        let reason = reason.unwrap_or_default();
                        failures.insert(format!(
                            "{label}, the task at `{}` fails: {reason}",
                            task.place
                        ));
                    }
                    if row.guess.is_some() {
                        return false;
                    }
                    // The assumption alone may not be enough for the change to happen.
                    row.reason = Some(match row.reason.as_ref().filter(|_| row.is_unknown()) {
                        Some(condition) => format!("{label}; {condition}"),
                        None => label.clone(),
                    });
                    (row.status, row.changed) = (Status::Unknown, Changed::Unknown);
                    let mut changes = row.changes.iter();
                    changes.any(|change| {
                        !shown.contains(&json!([task.place, host, change]).to_string())
                    })
                });
            }
            play.tasks.retain(|task| !task.hosts.is_empty());
        }
        plan.plays.retain(|play| !play.tasks.is_empty());
        let mut files = found.review.files;
        files.retain(|file| file.status == FileStatus::HasEffects);
        Assumed {
            label,
            plays: plan.plays,
            failures,
            files,
            placeholders: found
                .project
                .placeholders
                .iter()
                .filter(|it| is_made_up(it))
                .cloned()
                .collect(),
        }
    }

    pub(super) fn has_findings(&self) -> bool {
        !self.plays.is_empty() || !self.failures.is_empty()
    }

    /// Returns true if the assumption has revealed effects of this changed file.
    pub(super) fn explains(&self, path: &Path) -> bool {
        self.has_findings() && self.files.iter().any(|file| Path::new(&file.path) == path)
    }

    pub(in crate::cli::diff) fn add_to(mut self, document: &mut PlanDocument) {
        self.remove_explained_results(document);
        let plan = &mut document.plan;
        for play in self.plays {
            document.assumptions.insert(plan.plays.len(), self.label.clone());
            plan.plays.push(play);
        }
        plan.warnings.extend(self.failures);
        document.placeholder_hosts.append(&mut self.placeholders);
        let Some(review) = &mut document.review else { return };
        // Such a file keeps its reason, so it is listed as one that may have more effects.
        for file in review.files.iter_mut().filter(|file| file.status == FileStatus::NotEvaluated) {
            if let Some(found) = self.files.iter().find(|found| found.path == file.path) {
                (file.status, file.effects) = (found.status, found.effects.clone());
            }
        }
    }

    /// Removes the unknown results that the assumed ones repeat with more detail. A removal stays,
    /// because only the report's own results count as destructive.
    fn remove_explained_results(&self, document: &mut PlanDocument) {
        let plan = &mut document.plan;
        let tasks = self.plays.iter().flat_map(|play| &play.tasks);
        let assumed: HashSet<(&String, &String)> =
            tasks.flat_map(|task| task.hosts.keys().map(|host| (&task.place, host))).collect();
        let own_plays = document.assumptions.keys().next().copied().unwrap_or(plan.plays.len());
        for play in &mut plan.plays[..own_plays] {
            for task in &mut play.tasks {
                task.hosts.retain(|host, row| {
                    !assumed.contains(&(&task.place, host))
                        || row.changes.iter().any(|change| change.destruction().is_some())
                });
            }
            play.tasks.retain(|task| !task.hosts.is_empty());
        }
    }
}
