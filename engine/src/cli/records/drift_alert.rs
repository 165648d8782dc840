//! Sends the findings of `engine drift` to the targets of `[notify]`.

use crate::cli::ansible::callbacks::configured_notifications;
use crate::cli::setup::config::Config;
use host::state::sent_alerts;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_PENDING};
use plan::Plan;
use report::listeners::{DriftAlert, DriftStatus};
use run::apply::WorkLeft;
use std::collections::{BTreeMap, BTreeSet};
use terminal::output::eprint;
use terminal::paint::Paint;

/// Sends the alert, unless it is the last one that was sent under `name`.
pub(super) fn send(plan: &Plan, work_left: &[WorkLeft], code: u8, name: Option<&str>) {
    let Some(notifier) = configured_notifications(&Config::read()) else { return };
    let status = match code {
        EXIT_DONE => DriftStatus::Ok,
        EXIT_PENDING => DriftStatus::Drifted,
        _ => DriftStatus::Failed,
    };
    let alert = DriftAlert { status, findings: findings(plan, work_left) };
    let warn = |why: String| {
        let warning = Diagnostic::input("this alert may be sent again").note(why);
        eprint(&warning.render_warning(Paint::stderr().colour));
    };
    let Some(name) = name else {
        notifier.send_drift(&alert);
        return;
    };
    let text = format!("{alert:?}");
    let is_repeated = sent_alerts::is_last(name, &text).map_err(warn) == Ok(true);
    // An alert that could not be sent is tried again.
    if !is_repeated && notifier.send_drift(&alert) {
        sent_alerts::record(name, &text).unwrap_or_else(warn);
    }
}

/// Lists what each host needs, by name only: a file's content must not go to a chat.
fn findings(plan: &Plan, work_left: &[WorkLeft]) -> BTreeMap<String, BTreeSet<String>> {
    let mut findings: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for host in plan.hosts() {
        for (task, result) in plan.host_results(host) {
            let changes = result.changes.iter().map(|it| format!("{} {}", it.kind, it.name));
            let failure = result.failed.then(|| format!("not checked: {}", task.name));
            for finding in changes.chain(failure) {
                findings.entry(host.to_owned()).or_default().insert(finding);
            }
        }
    }
    for work in work_left.iter().filter(|work| work.kind.is_pending()) {
        findings.entry(work.host.clone()).or_default().insert(work.message.clone());
    }
    findings
}
