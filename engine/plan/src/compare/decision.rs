//! Decides whether an apply may make a change that its plan does not list.
//!
//! A plan cannot list what a command or a package does. If one overwrites a managed file, refusing to
//! restore that file would leave the host half changed, in a state that nobody asked for. The reviewer
//! has approved each task's end state, so a task whose call is unchanged may still reach it. That is the
//! *allowance*. It has three limits:
//!
//! - It destroys nothing that the plan does not name, because a destruction cannot be repaired.
//! - It runs no command, because a command has no end state. Its `creates` only marks that it has run,
//!   often because it must not run twice. Handlers are the exception: a repair is not complete without
//!   them.
//! - It covers only what the apply itself has broken. This function cannot tell who changed a resource,
//!   so the apply rechecks each host before its first change (`apply/run/recheck.rs` in `engine-run`).

use super::CallStatus;
use crate::calls::Grant;

/// The most that the unlisted changes of a task do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Impact {
    /// They create or update resources, or destroy those that the plan names for that.
    Converges,
    /// They run a program on the way to a declared state, such as an external module. Nobody can tell
    /// what that destroys.
    RunsProgram,
    /// They run a command, a script or an HTTP request, which declares no state.
    RunsCommand,
    /// They remove, replace or downgrade something in a way that the plan does not show, or reach another
    /// end state than it shows.
    Destroys,
}

/// What a plan has for a task, apart from its changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Entry {
    /// An ordinary task.
    Task,
    /// A program that the plan lists as skipped.
    SkippedProgram,
    /// A task in an include whose tasks the plan cannot list.
    Unlisted,
    /// A handler, which has no calls if the plan did not reach it.
    Handler { has_calls: bool },
}

/// Everything that the decision depends on.
#[derive(Debug, Clone, Copy)]
pub(super) struct UnlistedChange {
    pub(super) entry: Entry,
    pub(super) call: CallStatus,
    pub(super) impact: Impact,
    /// True if the host has already made an unlisted change, to which later tasks may react.
    pub(super) follows_unlisted_change: bool,
    pub(super) is_strict: bool,
}

/// Returns true if the change may be made.
pub(super) fn is_allowed(change: UnlistedChange) -> bool {
    use CallStatus::{Differs, Granted, NotRecorded};
    let UnlistedChange { entry, call, impact, follows_unlisted_change, is_strict } = change;
    match (impact, call, entry) {
        (Impact::Destroys, ..) => false,
        _ if is_strict => false,
        // The plan shows these calls, although not as pending changes.
        (_, Granted(grant), _) if grant >= Grant::Arguments => true,
        (_, Granted(Grant::IfReached), Entry::SkippedProgram) => true,
        (Impact::Converges | Impact::RunsProgram, Granted(Grant::DeclaredState), _) => true,
        // Nobody has seen the arguments of such a task, so only the effects that can be checked pass.
        (_, _, Entry::Unlisted) => impact == Impact::Converges,
        (_, Differs, _) => false,
        (Impact::Converges, Granted(Grant::IfReached), _) => true,
        // Only a repair can have notified this handler, or changed the result in this condition.
        (Impact::RunsProgram, Granted(Grant::IfReached), _)
        | (_, Granted(_), Entry::Handler { .. })
        | (_, NotRecorded, Entry::Handler { has_calls: false }) => follows_unlisted_change,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::CallStatus::{Differs, Granted, NotRecorded};
    use super::Entry::{Handler, SkippedProgram, Task, Unlisted};
    use super::Grant::{Arguments, DeclaredState, IfReached, ListedChanges};
    use super::Impact::{Converges, Destroys, RunsCommand, RunsProgram};
    use super::{UnlistedChange, is_allowed};

    #[test]
    fn unlisted_changes() {
        // Allowed: at first, after another unlisted change, and even then with `--strict`.
        const NEVER: [bool; 3] = [false, false, false];
        const AS_A_CONSEQUENCE: [bool; 3] = [false, true, false];
        const UNLESS_STRICT: [bool; 3] = [true, true, false];
        let (reached, unreached) = (Handler { has_calls: true }, Handler { has_calls: false });
        for (entry, call, impact, expected) in [
            (Task, NotRecorded, Converges, NEVER),
            (Task, Differs, Converges, NEVER),
            (Task, Granted(ListedChanges), Converges, NEVER),
            (Task, Granted(DeclaredState), Converges, UNLESS_STRICT),
            (Task, Granted(DeclaredState), RunsProgram, UNLESS_STRICT),
            (Task, Granted(DeclaredState), Destroys, NEVER),
            (Task, Granted(DeclaredState), RunsCommand, NEVER),
            (Task, Granted(IfReached), RunsCommand, NEVER),
            (Task, Granted(Arguments), RunsCommand, UNLESS_STRICT),
            (SkippedProgram, Granted(IfReached), RunsCommand, UNLESS_STRICT),
            (SkippedProgram, Granted(DeclaredState), RunsCommand, NEVER),
            (Unlisted, NotRecorded, RunsCommand, NEVER),
            (unreached, NotRecorded, RunsCommand, AS_A_CONSEQUENCE),
            (reached, Granted(DeclaredState), RunsCommand, AS_A_CONSEQUENCE),
            (Task, Granted(Arguments), Destroys, NEVER),
            (Task, Granted(IfReached), Converges, UNLESS_STRICT),
            (Task, Granted(IfReached), RunsProgram, AS_A_CONSEQUENCE),
            (SkippedProgram, Granted(IfReached), RunsProgram, UNLESS_STRICT),
            (SkippedProgram, NotRecorded, RunsProgram, NEVER),
            (Unlisted, NotRecorded, Converges, UNLESS_STRICT),
            (Unlisted, NotRecorded, RunsProgram, NEVER),
            (Unlisted, NotRecorded, Destroys, NEVER),
            (unreached, NotRecorded, RunsProgram, AS_A_CONSEQUENCE),
            (unreached, NotRecorded, Destroys, NEVER),
            (reached, Granted(ListedChanges), RunsProgram, AS_A_CONSEQUENCE),
            (reached, NotRecorded, RunsProgram, NEVER),
            (reached, Differs, Converges, NEVER),
        ] {
            let found = [(false, false), (true, false), (true, true)].map(
                |(follows_unlisted_change, is_strict)| {
                    let change =
                        UnlistedChange { entry, call, impact, follows_unlisted_change, is_strict };
                    is_allowed(change)
                },
            );
            assert_eq!(found, expected, "{entry:?}, {call:?}, {impact:?}");
        }
    }
}
