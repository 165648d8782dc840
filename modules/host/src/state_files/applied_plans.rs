//! Tracks the saved plans applied on this host, so that a plan is applied only once, however many
//! copies of it exist.

use crate::state_files::store;
use protocol::wire::AppliedPlanRecord;
use serde::{Deserialize, Serialize};

/// The maximum number of plans to remember.
const MAX_PLANS: usize = 200;

/// A saved plan that was applied.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct AppliedPlan {
    /// The plan's ID.
    plan: String,
    /// The run that completed it, or else the one that began it.
    run: String,
    /// When it was applied.
    #[serde(rename = "when")]
    applied_at: String,
    /// Who applied it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[serde(rename = "by")]
    applied_by: String,
    /// True if it was applied completely, on all of its hosts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "whole")]
    is_complete: bool,
}

/// Records that the run `run` applies a saved plan on this host. If another run has already applied
/// it, records nothing and returns when and by whom.
///
/// # Errors
/// Returns the path and the reason if the file cannot be written.
pub fn claim_plan(plan: &str, run: &str, when: &str, by: &str) -> Result<Option<String>, String> {
    let file =
        store::state_file_path("plans.json").ok_or("there is no home directory to write to")?;
    let mut earlier = None;
    let write =
        |plans: &mut Vec<AppliedPlan>| match plans.iter().find(|applied| applied.plan == plan) {
            Some(applied) if applied.run == run => {}
            Some(applied) => {
                earlier = Some(if applied.applied_by.is_empty() {
                    applied.applied_at.clone()
                } else {
                    format!("{} by {}", applied.applied_at, applied.applied_by)
                })
            }
            None => {
                plans.push(AppliedPlan {
                    plan: plan.into(),
                    run: run.into(),
                    applied_at: when.into(),
                    applied_by: by.into(),
                    is_complete: false,
                });
                let excess = plans.len().saturating_sub(MAX_PLANS);
                plans.drain(..excess);
            }
        };
    store::edit(&file, write, Vec::is_empty)?;
    Ok(earlier)
}

/// Returns when, by whom and whether completely a saved plan was applied on this host; `None` if it
/// was not.
///
/// # Errors
/// Returns the path and the reason if the file cannot be read.
pub fn find(plan: &str) -> Result<Option<AppliedPlanRecord>, String> {
    let Some(file) = store::state_file_path("plans.json") else { return Ok(None) };
    let plans: Vec<AppliedPlan> = store::read(&file)?;
    let found = plans.into_iter().find(|applied| applied.plan == plan);
    Ok(found.map(|AppliedPlan { run, applied_at, applied_by, is_complete, .. }| {
        AppliedPlanRecord { run, when: applied_at, by: applied_by, whole: is_complete }
    }))
}

/// Records that `run` has completed a plan, on all of its hosts.
///
/// # Errors
/// Returns the path and the reason if the file cannot be written.
pub fn mark_fully_applied(plan: &str, run: &str) -> Result<(), String> {
    let Some(file) = store::state_file_path("plans.json") else { return Ok(()) };
    let write = |plans: &mut Vec<AppliedPlan>| {
        plans
            .iter_mut()
            .filter(|applied| applied.plan == plan)
            .for_each(|applied| (applied.run, applied.is_complete) = (run.into(), true))
    };
    store::edit(&file, write, Vec::is_empty)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_and_newer_programs_read_the_same_file() {
        let old = r#"[{"plan":"p","run":"r","when":"w"}]"#;
        let read: Vec<AppliedPlan> = serde_json::from_str(old).expect("an older file");
        assert_eq!(
            serde_json::to_string(&read).expect("plain data"),
            old,
            "an older program reads what it wrote itself"
        );
        assert!(!read[0].is_complete, "nobody wrote down that it was");
    }
}
