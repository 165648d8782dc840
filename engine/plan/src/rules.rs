//! Checks a plan against `--fail-on` and against the protected resources of its hosts.

use crate::unreported::{Rescue, Unreported};
use crate::{HostResult, Plan, PlannedChange, PlannedResult};
use indexmap::{IndexMap, IndexSet};
use language::printable::truncated_value;
use protocol::change::Action;
use protocol::kind::Kind;
use protocol::protection::{Destruction, Protection, pattern_path};
use protocol::value::Value;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The number of hosts that a message names. The others are counted.
const MAX_NAMED_HOSTS: usize = 3;
/// Longer resource names, such as scripts, are shortened in messages.
const MAX_NAME_CHARS: usize = 200;

/// A class of changes that `--fail-on` can reject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChangeClass {
    /// A resource is created.
    Create,
    /// An existing resource is changed or replaced.
    Change,
    /// A resource is removed.
    Remove,
    /// A resource is removed and created again.
    Replace,
    /// A command runs.
    Run,
    /// What a task does is known only after apply.
    Unknown,
}

impl ChangeClass {
    /// All classes.
    pub const ALL: [ChangeClass; 6] = [
        ChangeClass::Create,
        ChangeClass::Change,
        ChangeClass::Remove,
        ChangeClass::Replace,
        ChangeClass::Run,
        ChangeClass::Unknown,
    ];

    /// Returns the class's name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            ChangeClass::Create => "create",
            ChangeClass::Change => "change",
            ChangeClass::Remove => "remove",
            ChangeClass::Replace => "replace",
            ChangeClass::Run => "run",
            ChangeClass::Unknown => "unknown",
        }
    }

    /// Returns true if hosts refuse such a change during the apply. The other classes are only checked
    /// against the plan.
    pub fn is_enforced_by_hosts(self) -> bool {
        matches!(self, ChangeClass::Remove | ChangeClass::Replace)
    }

    /// Returns true if a change may belong to this class. `change` is `None` for a result that is
    /// known only after apply and names no resource.
    fn includes(self, row: &PlannedResult, change: Option<&PlannedChange>) -> bool {
        let destroys =
            |destruction| change.and_then(PlannedChange::destruction) == Some(destruction);
        let may_have_action = |action| {
            row.is_unknown() || change.is_some_and(|planned_change| planned_change.action == action)
        };
        match self {
            // Hosts refuse these two during the apply, so an unknown result cannot hide them.
            ChangeClass::Remove => destroys(Destruction::Removal),
            ChangeClass::Replace => destroys(Destruction::Replacement),
            ChangeClass::Create => may_have_action(Action::Create),
            ChangeClass::Change => may_have_action(Action::Update),
            ChangeClass::Run => may_have_action(Action::Run),
            ChangeClass::Unknown => row.is_unknown(),
        }
    }
}

/// The result of checking a plan against one rule.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Verdict {
    /// The rule as the user wrote it, such as `--fail-on remove`.
    pub rule: String,
    /// False if the rule rejects the plan.
    pub passed: bool,
    /// The changes that break the rule, or the lines that a policy printed.
    #[serde(default)]
    pub messages: Vec<String>,
}

impl Verdict {
    /// Creates a verdict.
    pub fn new(rule: String, passed: bool, messages: Vec<String>) -> Verdict {
        Verdict { rule, passed, messages }
    }

    /// Creates a verdict that passes only if there are no violations.
    fn from_violations(rule: String, violations: Violations<'_>) -> Verdict {
        let describe = |(violation, hosts): (String, IndexSet<&str>)| {
            let listed_hosts: Vec<&str> = hosts.iter().copied().take(MAX_NAMED_HOSTS).collect();
            match hosts.len() - listed_hosts.len() {
                0 => format!("{violation} on {}", listed_hosts.join(", ")),
                omitted_count => {
                    format!("{violation} on {} and {omitted_count} more", listed_hosts.join(", "))
                }
            }
        };
        Verdict::new(rule, violations.is_empty(), violations.into_iter().map(describe).collect())
    }
}

/// Descriptions of changes, each with its hosts.
type Violations<'a> = IndexMap<String, IndexSet<&'a str>>;

impl PlannedChange {
    /// Returns how the change destroys its resource, or `None` if the resource survives.
    pub fn destruction(&self) -> Option<Destruction> {
        // This is how a plan shows a removal that is known only after apply.
        let is_absent =
            |name: &str, after: &Value| name == "state" && after.as_str() == Some("absent");
        if self.action == Action::Run && self.fields.iter().any(|f| is_absent(&f.name, &f.after)) {
            return Some(Destruction::Removal);
        }
        let fields = self.fields.iter().map(|f| (f.name.as_str(), &f.before, &f.after));
        Destruction::of(self.action, self.resource_kind().name(), fields)
    }

    /// Returns the home directory that the change removes together with its user.
    pub fn removed_home(&self) -> Option<&str> {
        if self.action != Action::Delete || self.resource_kind() != Kind::User {
            return None;
        }
        self.fields.iter().find(|field| field.name == "home")?.before.as_str()
    }
}

/// Checks that a plan has no change of a class.
pub fn check_class(plan: &Plan, unreported: &[Unreported], class: ChangeClass) -> Verdict {
    let mut violations = Violations::new();
    for HostResult { task, host, row, .. } in plan.results() {
        if row.changes.is_empty() && class.includes(row, None) {
            violations
                .entry(format!("may run {}", task.module))
                .or_default()
                .insert(row.machine(host));
        }
        for change in row.changes.iter().filter(|change| class.includes(row, Some(change))) {
            violations.entry(describe(row, change)).or_default().insert(row.machine(host));
        }
    }
    // These are not pending changes, but they do run.
    let is_included = |entry: &&Unreported| match entry.action.rescue {
        Some(rescue) => rescue == Rescue::OfChange && !class.is_enforced_by_hosts(),
        None => class == ChangeClass::Run && !entry.action.is_possible_removal,
    };
    for Unreported { action, hosts } in unreported.iter().filter(is_included) {
        let verb = if action.rescue.is_some() { "rescue with" } else { "run" };
        let violation = format!("{verb} {} {}", action.kind, shorten_name(&action.name));
        violations
            .entry(violation)
            .or_default()
            .extend(hosts.iter().map(|host| action.delegate.as_deref().unwrap_or(host)));
    }
    Verdict::from_violations(format!("--fail-on {}", class.name()), violations)
}

/// Checks that a plan destroys nothing that its host or delegate protects. The verdict is named
/// `rule`.
///
/// # Errors
/// The errors of `protection_of`, which is only called for hosts with destructive changes.
pub fn check_protection<E>(
    plan: &Plan,
    rule: &str,
    mut protection_of: impl FnMut(&str) -> Result<Protection, E>,
) -> Result<Verdict, E> {
    let mut violations = Violations::new();
    for HostResult { host, row, .. } in plan.results() {
        let destructive: Vec<&PlannedChange> =
            row.changes.iter().filter(|change| change.destruction().is_some()).collect();
        if destructive.is_empty() {
            continue;
        }
        let mut protection = protection_of(host)?;
        if let Some(delegate) = &row.delegate {
            protection.patterns.extend(protection_of(delegate)?.patterns);
        }
        for change in destructive {
            let home = || protection.pattern_for("directory", change.removed_home()?);
            let kind = if may_be_directory(row, change, &protection) {
                Kind::Directory.name()
            } else {
                &change.kind
            };
            if let Some(pattern) = protection.pattern_for(kind, &change.name).or_else(home) {
                let violation = format!("{} (protected by `{pattern}`)", describe(row, change));
                violations.entry(violation).or_default().insert(row.machine(host));
            }
        }
    }
    Ok(Verdict::from_violations(rule.to_owned(), violations))
}

/// Returns true if a path that was not examined, and is therefore called a file, must be treated as
/// a directory. A diff examines no path, but one with a protected path below it is no file.
fn may_be_directory(row: &PlannedResult, change: &PlannedChange, protection: &Protection) -> bool {
    let was_examined = change.fields.iter().any(|field| field.before != Value::Null);
    let has_protected_content = || {
        let mut paths = protection.patterns.iter().filter_map(|pattern| pattern_path(pattern));
        paths.any(|path| Path::new(path).starts_with(&change.name))
    };
    change.resource_kind() == Kind::File
        && !was_examined
        && (row.is_unknown() || has_protected_content())
}

/// Describes a change as `remove file /etc/motd`.
fn describe(row: &PlannedResult, change: &PlannedChange) -> String {
    let verb = match (change.destruction(), change.action) {
        (Some(destruction), _) => destruction.verb(),
        (None, Action::Create) => "create",
        (None, Action::Run) => "run",
        (None, Action::Update | Action::Delete) => "change",
    };
    let qualifier = if row.is_unknown() { "may " } else { "" };
    format!("{qualifier}{verb} {} {}", change.kind, shorten_name(&change.name))
}

fn shorten_name(name: &str) -> String {
    truncated_value(&Value::str(name), MAX_NAME_CHARS)
}
