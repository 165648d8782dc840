//! What a report says about a plan as a whole: its origin, and its counts per host group.

use super::guesses::{self, Guesses};
use super::review::{self, List, Prominence};
use super::text::{format_hosts_abbreviated, summary, summary_counts};
use crate::similar_messages::normalize_for_grouping;
use indexmap::{IndexMap, IndexSet};
use plan::document::PlanDocument;
use plan::review::FileStatus;
use plan::unreported::Unreported;
use plan::{HostResult, Plan, PlannedChange, PlannedResult, PlannedTask, Totals};
use protocol::change::Action;
use std::collections::{BTreeSet, HashMap};
use std::sync::LazyLock;
use terminal::plural::pluralize;

/// The maximum number of last-applied commits that a report lists.
const MAX_NAMED_COMMITS: usize = 3;
/// The titles of the columns of a [`GroupTable`], in the order of `counts`. A narrow screen cuts
/// off the last ones.
const COLUMNS: [&str; 6] = ["Failed", "Remove", "Create", "Change", "Run", "Unknown"];

static EMPTY_DOCUMENT: LazyLock<PlanDocument> = LazyLock::new(PlanDocument::default);

/// A plan, with everything that is known about it.
#[derive(Clone, Copy)]
pub struct Overview<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) document: &'a PlanDocument,
    /// False if the reader has just typed the command that made the plan.
    shows_origin: bool,
    /// True if `plan` lacks the guesses of the document's plan.
    folds_guesses: bool,
}

/// A top-level division of a report: the commit's changes, the drift, or all changes together.
#[derive(Clone, Copy)]
pub(crate) struct Part {
    /// `None` if this is the only part.
    pub(crate) heading: Option<&'static str>,
    pub(crate) content: PartContent,
}

/// The changes that a part has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PartContent {
    Changes,
    Drift,
    /// The commands that run in every apply.
    Routine,
}

impl Part {
    pub(crate) const ROUTINE: Part =
        Part { heading: Some("Runs in every apply"), content: PartContent::Routine };

    pub(crate) fn is_drift(&self) -> bool {
        self.content == PartContent::Drift
    }
}

/// The counts per host group, without the columns that are zero throughout.
pub(crate) struct GroupTable {
    pub(crate) columns: Vec<&'static str>,
    pub(crate) rows: Vec<GroupRow>,
}

/// The counts of the groups that have the same hosts.
pub(crate) struct GroupRow {
    pub(crate) names: String,
    /// How many of the hosts are affected, such as `2/3`.
    pub(crate) hosts: String,
    pub(crate) counts: Vec<usize>,
}

/// A task that failed in the same way on some hosts.
pub(crate) struct Failure<'a> {
    pub(crate) task: &'a PlannedTask,
    /// The first line of the reason, as the first host reported it.
    pub(crate) reason: &'a str,
    pub(crate) hosts: Vec<&'a str>,
    pub(crate) delegate: Option<&'a str>,
}

impl<'a> Overview<'a> {
    /// Creates the overview of a saved plan.
    pub fn new(document: &'a PlanDocument) -> Overview<'a> {
        Overview { plan: &document.plan, document, shows_origin: true, folds_guesses: false }
    }

    /// Creates the overview of a plan that is about to be applied. `plan` is shown instead of the document's own.
    pub fn before_apply(plan: &'a Plan, document: &'a PlanDocument) -> Overview<'a> {
        Overview { plan, document, shows_origin: false, folds_guesses: false }
    }

    /// Creates the overview of nothing but a plan's changes.
    pub(crate) fn of_plan(plan: &'a Plan) -> Overview<'a> {
        Overview::before_apply(plan, &EMPTY_DOCUMENT)
    }

    /// Returns the overview of `findings`, the result of [`guesses::remove`].
    pub(crate) fn with_folded_guesses(self, findings: &'a Plan) -> Overview<'a> {
        Overview { plan: findings, folds_guesses: true, ..self }
    }

    pub(crate) fn folded_guesses(&self) -> IndexMap<&'a str, Guesses<'a>> {
        if self.folds_guesses { guesses::by_cause(&self.document.plan) } else { IndexMap::new() }
    }

    /// Returns true if a change is listed as destructive. One that rests on a guess or an assumption
    /// never is.
    pub(crate) fn is_destructive(
        &self,
        play_index: usize,
        row: &PlannedResult,
        change: &PlannedChange,
    ) -> bool {
        change.destruction().is_some()
            && row.guess.is_none()
            && !self.document.assumptions.contains_key(&play_index)
    }

    /// Returns the one-line summary.
    pub(crate) fn title(&self) -> String {
        if self.document.is_diff {
            return self.title_with_changed_hosts();
        }
        let summary = summary(self.plan);
        match (self.triggered_count(), summary.strip_suffix('.')) {
            (Some(triggered), Some(counts)) => format!("{counts}, {triggered}."),
            _ => summary,
        }
    }

    /// Counts the actions that the plan's changes trigger, and that report no change themselves.
    fn triggered_count(&self) -> Option<String> {
        let entries = self.unreported().iter();
        let entries = entries.filter(|it| it.action.is_triggered && it.action.is_expected());
        let count: usize = entries.map(|entry| entry.hosts.len()).sum();
        (count > 0 && self.plan.totals().has_work()).then(|| pluralize(count, "triggered command"))
    }

    /// Returns the number of different commands that report a change in every apply.
    pub(crate) fn routine_count(&self) -> usize {
        let tasks = self.plan.plays.iter().flat_map(|play| &play.tasks);
        let count = |task: &PlannedTask| {
            let rows = task.hosts.iter().filter(|(host, _)| self.document.is_routine(task, host));
            rows.map(|(_, row)| row.changes.len()).max().unwrap_or_default()
        };
        tasks.map(count).sum()
    }

    /// Returns a summary that names or counts the hosts that change. A diff has "no changes" only if
    /// no changed file may have effects.
    pub(crate) fn title_with_changed_hosts(&self) -> String {
        let mut counts = summary_counts(self.plan);
        counts.extend(self.triggered_count());
        let undeclared = self.undeclared_by_hosts();
        let undeclared_count: usize =
            undeclared.iter().map(|(hosts, resources)| hosts.len() * resources.len()).sum();
        counts.extend(
            (undeclared_count > 0).then(|| format!("{undeclared_count} no longer declared")),
        );
        let mut hosts: IndexSet<&str> = counts_by_host(self.plan).into_keys().collect();
        hosts.extend(undeclared.into_keys().flatten());
        if let Some(last) = counts.last_mut().filter(|_| !hosts.is_empty()) {
            *last += &format!(" on {}", self.describe_hosts(Vec::from_iter(hosts), false));
        }
        let noun = if counts.is_empty() { "task" } else { "other task" };
        counts.extend(self.document.review.iter().flat_map(review::title_counts));
        let guessed: IndexSet<_> =
            self.folded_guesses().into_values().flat_map(|guesses| guesses.tasks).collect();
        if !guessed.is_empty() {
            counts.push(format!("{} may be affected", pluralize(guessed.len(), noun)));
        }
        if counts.is_empty() {
            let files = self.document.review.iter().flat_map(|review| &review.files);
            counts.push(match files.filter(|file| file.status == FileStatus::HasEffects).count() {
                0 if !self.document.role_platforms.is_empty() => {
                    "no changes on the placeholder hosts".to_owned()
                }
                0 => "no changes".to_owned(),
                count => format!("{} with effects", pluralize(count, "file")),
            });
        }
        let label = if self.document.is_diff { "Diff" } else { "Plan" };
        format!("{label}: {}.", counts.join(", "))
    }

    /// Returns true for a diff that has nothing to report but the files that it has not evaluated.
    pub(crate) fn is_diff_without_findings(&self) -> bool {
        let Some(review) = &self.document.review else { return false };
        self.document.is_diff
            && summary_counts(&self.document.plan).is_empty()
            && self.plan.left.is_empty()
            && self.plan.warnings.is_empty()
            && !self.document.is_rejected()
            && review::lists(review).iter().all(|list| list.prominence == Prominence::Footnote)
    }

    /// Names some hosts, or unless `names_all`, counts them if there are several. Placeholders are
    /// never counted. The text is not escaped.
    pub(crate) fn describe_hosts(&self, mut hosts: Vec<&str>, names_all: bool) -> String {
        let PlanDocument { placeholder_hosts, role_platforms, .. } = self.document;
        if !role_platforms.is_empty() {
            let all: BTreeSet<&String> = role_platforms.values().collect();
            let own: BTreeSet<&str> = hosts
                .iter()
                .map(|host| role_platforms.get(*host).map_or(*host, String::as_str))
                .collect();
            let suffix = if own.len() < all.len() { " only" } else { "" };
            return Vec::from_iter(own).join(", ") + suffix;
        }
        let count = hosts.len();
        hosts.retain(|host| placeholder_hosts.iter().all(|placeholder| placeholder != host));
        let real = match hosts.len() {
            0 => return "hosts that are not known".to_owned(),
            real_count if real_count > 1 && !names_all => format!("{real_count} hosts"),
            _ => format_hosts_abbreviated(&hosts),
        };
        if hosts.len() < count { real + " and on hosts that are not known" } else { real }
    }

    /// Returns a phrase such as `reboots web-1`, if any host may be rebooted. It is not escaped.
    pub(crate) fn describe_reboots(&self) -> Option<String> {
        let (mut certain, mut possible) = (IndexSet::new(), IndexSet::new());
        for HostResult { task, host, row, .. } in self.plan.results() {
            if task.module.rsplit('.').next() == Some("reboot")
                && row.is_reportable()
                && !row.failed
            {
                if row.is_unknown() { &mut possible } else { &mut certain }
                    .insert(row.machine(host));
            }
        }
        let groups = [("reboots", certain.clone()), ("may reboot", &possible - &certain)];
        let groups = groups.into_iter().filter(|(_, hosts)| !hosts.is_empty());
        let phrases = groups.map(|(verb, hosts)| {
            format!("{verb} {}", self.describe_hosts(Vec::from_iter(hosts), true))
        });
        phrases.reduce(|first, second| format!("{first} and {second}"))
    }

    /// Returns the lists of a diff that belong in one part of the report.
    pub(super) fn review_lists(&self, prominence: Prominence) -> Vec<List> {
        let lists = self.document.review.iter().flat_map(review::lists);
        let lists = guesses::list(self).into_iter().chain(lists);
        lists.filter(|list| list.prominence == prominence).collect()
    }

    /// Returns the labels and values that say what was planned. They are not escaped.
    pub(crate) fn origin_details(&self) -> Vec<(&'static str, String)> {
        if !self.shows_origin {
            return Vec::new();
        }
        let PlanDocument { command, commits, .. } = self.document;
        let mut applied: Vec<String> =
            commits.last_applied.iter().take(MAX_NAMED_COMMITS).map(ToString::to_string).collect();
        applied
            .extend((commits.last_applied.len() > MAX_NAMED_COMMITS).then(|| "others".to_owned()));
        let playbooks: Vec<String> =
            command.playbooks.iter().map(|path| path.display().to_string()).collect();
        let limits: Vec<&str> =
            command.limit.iter().chain(&command.target).map(String::as_str).collect();
        let mut entries =
            vec![("Commit", commits.commit.as_ref().map(ToString::to_string).unwrap_or_default())];
        entries.extend(self.comparison_sources());
        entries.push(("Last applied", applied.join(", ")));
        if self.document.review.as_ref().is_none_or(|review| review.scopes.is_empty()) {
            entries.push(("Inventory", command.inventory.join(", ")));
            entries.push(("Playbook", playbooks.join(", ")));
        }
        entries.extend([
            ("Limit", limits.join(", ")),
            ("Tags", command.tags.join(", ")),
            ("Skipped tags", command.skip_tags.join(", ")),
        ]);
        entries.retain(|(_, value)| !value.is_empty());
        entries
    }

    /// Returns the labels and values of the base revision, the snapshot and what a diff chose.
    pub(crate) fn comparison_sources(&self) -> Vec<(&'static str, String)> {
        let mut entries = Vec::new();
        if let Some(base) = &self.document.base {
            let commit: String = base.commit.chars().take(10).collect();
            let is_commit_id = base.commit.starts_with(&base.revision);
            entries.push((
                "Base",
                if is_commit_id { commit } else { format!("{} ({commit})", base.revision) },
            ));
        }
        if let Some(snapshot) = &self.document.snapshot {
            let age = format_age(snapshot.age_seconds);
            entries.push(("Snapshot", format!("{age} old ({})", snapshot.recorded_at)));
        } else if self.document.is_diff && self.document.role_platforms.is_empty() {
            entries.push(("Snapshot", "none, so facts are unknown".into()));
        }
        if self.document.role_platforms.is_empty() {
            entries.extend(self.document.review.iter().flat_map(review::scope_details));
        } else {
            let hosts: Vec<&str> =
                self.document.role_platforms.keys().map(String::as_str).collect();
            entries.push(("Placeholder hosts", hosts.join(", ")));
        }
        entries
    }

    /// Returns the actions that tasks perform without reporting a change.
    pub(crate) fn unreported(&self) -> &'a [Unreported] {
        self.document.unreported()
    }

    /// Returns the parts of the report: the commit's changes and the drift, or one part for all.
    pub(crate) fn parts(&self) -> Vec<Part> {
        if !self.document.separates_drift() {
            return vec![Part { heading: None, content: PartContent::Changes }];
        }
        vec![
            Part { heading: Some("Changes from this commit"), content: PartContent::Changes },
            Part {
                heading: Some("Drift that the apply will also correct"),
                content: PartContent::Drift,
            },
        ]
    }

    /// Returns the counts per host group, affected groups first. Returns `None` if there is nothing
    /// to count, or if the hosts are in no groups.
    pub(crate) fn group_table(&self) -> Option<GroupTable> {
        let groups = &self.document.groups;
        if groups.keys().all(|name| name == "ungrouped") {
            return None;
        }
        let counts = counts_by_host(self.plan);
        let columns: Vec<usize> = (0..COLUMNS.len())
            .filter(|index| counts.values().any(|host_counts| host_counts[*index] > 0))
            .collect();
        let mut names_by_hosts: IndexMap<&[String], Vec<&str>> = IndexMap::new();
        for (name, hosts) in groups {
            names_by_hosts.entry(hosts.as_slice()).or_default().push(name);
        }
        let mut rows = Vec::new();
        for (hosts, names) in names_by_hosts {
            let affected: Vec<&Counts> =
                hosts.iter().filter_map(|host| counts.get(host.as_str())).collect();
            let sum = |index: &usize| {
                affected.iter().map(|host_counts| host_counts[*index]).sum::<usize>()
            };
            rows.push(GroupRow {
                names: names.join(", "),
                hosts: format!("{}/{}", affected.len(), hosts.len()),
                counts: columns.iter().map(sum).collect(),
            });
        }
        // A diff evaluates only some hosts, so its unaffected groups are an arbitrary selection.
        rows.retain(|row| {
            self.document.review.is_none() || row.counts.iter().any(|count| *count > 0)
        });
        rows.sort_by_key(|row| row.counts.iter().all(|count| *count == 0));
        let columns: Vec<&str> = columns.into_iter().map(|index| COLUMNS[index]).collect();
        (!columns.is_empty() && !rows.is_empty()).then_some(GroupTable { columns, rows })
    }

    /// Returns the failures that stop hosts.
    pub(crate) fn failures(&self) -> Vec<Failure<'a>> {
        let mut failures: IndexMap<(&str, Option<&str>, String), Failure<'a>> = IndexMap::new();
        for HostResult { task, host, row, .. } in self.plan.results() {
            if row.failed {
                let reason = row.reason.as_deref().and_then(|text| text.lines().next());
                let reason = reason.unwrap_or_default();
                let delegate = row.delegate.as_deref();
                let key = (task.place.as_str(), delegate, normalize_for_grouping(reason, host));
                let new = || Failure { task, reason, hosts: Vec::new(), delegate };
                failures.entry(key).or_insert_with(new).hosts.push(host);
            }
        }
        failures.into_values().collect()
    }

    /// For a diff, returns the resources that are no longer declared, by the hosts that have them.
    /// They are a part of what the commit changes, so they are listed in full.
    pub(crate) fn undeclared_by_hosts(&self) -> IndexMap<Vec<&'a str>, Vec<&'a str>> {
        let mut hosts_by_resource: IndexMap<&'a str, IndexSet<&'a str>> = IndexMap::new();
        for undeclared in self.plan.left.iter().filter(|_| self.document.is_diff) {
            for resource in &undeclared.resources {
                hosts_by_resource.entry(resource).or_default().insert(&undeclared.host);
            }
        }
        let mut grouped: IndexMap<Vec<&'a str>, Vec<&'a str>> = IndexMap::new();
        for (resource, hosts) in hosts_by_resource {
            grouped.entry(hosts.into_iter().collect()).or_default().push(resource);
        }
        grouped
    }

    /// Filters the list of hosts without changes, removing those that have resources that are no
    /// longer declared, changed settings or a new place in the inventory. No host remains if a diff is incomplete.
    pub(crate) fn exclude_hosts_with_undeclared<'h>(
        &self,
        mut hosts: Vec<&'h str>,
    ) -> Vec<&'h str> {
        let mut listed: IndexSet<&str> = self.undeclared_by_hosts().into_keys().flatten().collect();
        if let Some(review) = &self.document.review {
            if review.unevaluated_files().next().is_some() || !review.new_problems.is_empty() {
                return Vec::new();
            }
            listed.extend(review.hosts.iter().flat_map(|change| &change.hosts).map(String::as_str));
            let entries = review.removed_commands.iter().chain(&review.conditional_removals);
            listed.extend(entries.flat_map(|entry| &entry.hosts).map(String::as_str));
            listed.extend(
                review.settings.iter().flat_map(|setting| &setting.hosts).map(String::as_str),
            );
        }
        listed.extend(self.folded_guesses().into_values().flat_map(|guesses| guesses.hosts));
        listed.extend(self.document.placeholder_hosts.iter().map(String::as_str));
        listed.extend(self.document.role_platforms.keys().map(String::as_str));
        hosts.retain(|host| !listed.contains(*host));
        hosts
    }
}

/// The heading above [`Overview::undeclared_by_hosts`].
pub(crate) const UNDECLARED_HEADING: &str = "No longer declared (removed only by --prune)";

type Counts = [usize; COLUMNS.len()];

/// Returns the counts of each host that has anything to count.
fn counts_by_host(plan: &Plan) -> HashMap<&str, Counts> {
    let mut by_host: HashMap<&str, Counts> = HashMap::new();
    for (host, row) in plan.plays.iter().flat_map(|play| &play.tasks).flat_map(|task| &task.hosts) {
        let mut totals = Totals::default();
        totals.add_result(row);
        // As in the title, package dependencies are not counted as created.
        let is_new_dependency =
            |change: &&PlannedChange| change.needed && change.action == Action::Create;
        let create =
            totals.create.saturating_sub(row.changes.iter().filter(is_new_dependency).count());
        let Totals { update, delete, run, unknown, failed, unreachable, .. } = totals;
        let counts = [failed + unreachable, delete, create, update, run, unknown];
        if counts.iter().any(|count| *count > 0) {
            let host_counts =
                by_host.entry(if row.failed { host } else { row.machine(host) }).or_default();
            host_counts.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
        }
    }
    by_host
}

/// Formats an age in its largest whole unit, such as `3 hours`.
fn format_age(seconds: u64) -> String {
    let (count, unit) = match seconds {
        0..3600 => (seconds / 60, "minute"),
        3600..86_400 => (seconds / 3600, "hour"),
        _ => (seconds / 86_400, "day"),
    };
    pluralize(count as usize, unit)
}
