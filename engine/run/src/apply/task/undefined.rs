//! Explains an undefined variable that a misnamed file in `group_vars/` defines.

use crate::apply::outcome::TaskOutcome;
use crate::apply::run::Run;
use language::diagnostic::Kind;
use language::locks::read;
use std::sync::Arc;

/// Adds a hint to the outcome's error if it names a variable from a file that no group uses.
pub(super) fn point_to_unused_file(run: &Run, outcome: &mut TaskOutcome) {
    let Some(problem) = outcome.problem.as_mut().filter(|it| it.kind == Kind::Undefined) else {
        return;
    };
    let playbook_vars = read(&run.fleet.playbook_vars).clone();
    let unused = read(&run.fleet.inventory).unused_group_vars(&playbook_vars);
    let is_missing = |variable: &String| problem.summary.contains(&format!("`{variable}`"));
    // A file is listed both with and without its extension.
    let defining = unused.iter().filter(|(_, vars)| vars.keys().any(is_missing));
    if let Some(name) = defining.map(|(name, _)| name).min_by_key(|name| name.len()) {
        let hint = format!(
            "`group_vars/{name}` defines it, but the inventory has no group `{name}`: name the file after a group"
        );
        Arc::make_mut(problem).hints.insert(0, hint);
    }
}
