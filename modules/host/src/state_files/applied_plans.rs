//! Which saved plans were applied here: a plan is applied once, however many copies of it there are.

use crate::state_files::store;
use protocol::messages::PlanUse;
use serde::{Deserialize, Serialize};

/// How many are remembered.
const MOST: usize = 200;

/// A saved plan that was applied.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Applied {
    /// What tells it from others.
    plan: String,
    /// The run that applied it.
    run: String,
    /// When.
    when: String,
    /// Who did.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    by: String,
    /// Whether all of it was done, on every host that it is for.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    whole: bool,
}

/// Records that the run `run` applies a saved plan on this host. If another run has applied it already, records nothing and returns when
/// and by whom.
///
/// # Errors
/// Where and why it cannot be written.
pub fn use_up(plan: &str, run: &str, when: &str, by: &str) -> Result<Option<String>, String> {
    let file = store::place("plans.json").ok_or("there is no home folder to write to")?;
    let mut earlier = None;
    let write = |all: &mut Vec<Applied>| match all.iter().find(|applied| applied.plan == plan) {
        Some(applied) if applied.run == run => {}
        Some(applied) => {
            earlier = Some(if applied.by.is_empty() { applied.when.clone() } else { format!("{} by {}", applied.when, applied.by) })
        }
        None => {
            all.push(Applied { plan: plan.into(), run: run.into(), when: when.into(), by: by.into(), whole: false });
            let spare = all.len().saturating_sub(MOST);
            all.drain(..spare);
        }
    };
    store::change(&file, write, Vec::is_empty)?;
    Ok(earlier)
}

/// Returns when, by whom and whether completely a saved plan was applied on this host; `None` if it was not.
///
/// # Errors
/// Where and why that cannot be read.
pub fn find(plan: &str) -> Result<Option<PlanUse>, String> {
    let Some(file) = store::place("plans.json") else { return Ok(None) };
    let all: Vec<Applied> = store::read(&file)?;
    let found = all.into_iter().find(|applied| applied.plan == plan);
    Ok(found.map(|Applied { when, by, whole, .. }| PlanUse { when, by, whole }))
}

/// Writes down that all of a plan was done, on every host that it is for.
///
/// # Errors
/// Where and why it cannot be written.
pub fn finish(plan: &str) -> Result<(), String> {
    let Some(file) = store::place("plans.json") else { return Ok(()) };
    let write = |all: &mut Vec<Applied>| all.iter_mut().filter(|applied| applied.plan == plan).for_each(|applied| applied.whole = true);
    store::change(&file, write, Vec::is_empty)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_and_newer_programs_read_the_same_file() {
        let old = r#"[{"plan":"p","run":"r","when":"w"}]"#;
        let read: Vec<Applied> = serde_json::from_str(old).expect("an older file");
        assert_eq!(serde_json::to_string(&read).expect("plain data"), old, "an older program reads what it wrote itself");
        assert!(!read[0].whole, "nobody wrote down that it was");
    }
}
