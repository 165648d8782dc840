//! How a failure moves a host through `block`, `rescue` and `always`.

use super::{HostExit, HostProgress, Progress};
use crate::graph::{Section, SectionKind};
use protocol::value::Map;
use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub(super) struct BlockState {
    failed: bool,
    /// True if it is unknown at plan time whether the block fails.
    may_fail: bool,
    /// True if the plan has reached one of the block's tasks. Any task can fail in the apply.
    has_started: bool,
    /// True if the plan has changes in the block.
    has_changes: bool,
    /// In a plan, the variables that the block's tasks set.
    variables: BTreeSet<String>,
    rescue_failed: bool,
    always_failed: bool,
}

impl HostProgress {
    fn clear_errors(&mut self) {
        self.host_exit =
            self.host_exit.map(|exit| if exit == HostExit::Stale { exit } else { HostExit::Ended });
        self.has_unrescued_failure = false;
        // A host that is about to be rescued still runs the `rescue`. Other failures recorded in
        // blocks are cleared, but a plan still has to know which blocks may fail.
        self.blocks.retain(|_, block| !block.rescue_failed && !block.always_failed);
        if self.blocks.values().all(|block| !block.failed) {
            self.failure_variables.clear();
        }
    }
}

impl Progress {
    /// Returns true if the host should currently run a step in these block sections.
    pub(crate) fn is_active_in(&self, host: &str, sections: &[Section]) -> bool {
        self.with_host(host, |h| {
            h.host_exit.is_none()
                && sections.iter().all(|s| {
                    let block = h.blocks.entry(s.block).or_default();
                    match s.part {
                        SectionKind::Body => !block.failed,
                        SectionKind::Rescue => block.failed && !block.rescue_failed,
                        SectionKind::Always => !block.always_failed,
                    }
                })
        })
    }

    /// Records that a task in these sections sets variables, whose values a `rescue` may not see.
    pub(crate) fn record_block_variables<'n>(
        &self,
        host: &str,
        sections: &[Section],
        names: impl Iterator<Item = &'n String>,
    ) {
        let names: Vec<&String> = names.collect();
        for section in sections.iter().filter(|section| section.rescues && !names.is_empty()) {
            self.with_host(host, |h| {
                let variables = &mut h.blocks.entry(section.block).or_default().variables;
                variables.extend(names.iter().map(|name| (*name).clone()));
            });
        }
    }

    /// Returns the variables that were set in the blocks that these sections rescue.
    pub(crate) fn rescued_variables(&self, host: &str, sections: &[Section]) -> Vec<String> {
        self.with_host(host, |h| {
            let rescues = sections.iter().filter(|section| section.part == SectionKind::Rescue);
            let blocks = rescues.filter_map(|section| h.blocks.get(&section.block));
            blocks.flat_map(|block| block.variables.iter().cloned()).collect()
        })
    }

    /// Records that it is unknown at plan time whether a step in these sections fails.
    pub(crate) fn mark_failure_uncertain(&self, host: &str, sections: &[Section]) {
        self.with_host(host, |h| {
            for section in sections.iter().filter(|s| s.part == SectionKind::Body && s.rescues) {
                h.blocks.entry(section.block).or_default().may_fail = true;
            }
        });
    }

    /// Records that the plan has a task in these sections, which is expected to succeed.
    pub(crate) fn record_task_in_blocks(
        &self,
        host: &str,
        sections: &[Section],
        has_changes: bool,
    ) {
        self.with_host(host, |h| {
            for section in sections.iter().filter(|s| s.part == SectionKind::Body && s.rescues) {
                let block = h.blocks.entry(section.block).or_default();
                block.has_started = true;
                block.has_changes |= has_changes;
            }
        });
    }

    /// Returns true if these sections rescue a block in which the plan has changes.
    pub(crate) fn rescues_change(&self, host: &str, sections: &[Section]) -> bool {
        self.with_host(host, |h| {
            let rescues = sections.iter().filter(|section| section.part == SectionKind::Rescue);
            rescues
                .filter_map(|section| h.blocks.get(&section.block))
                .any(|block| block.has_changes)
        })
    }

    /// Returns true if a plan cannot predict whether the host reaches a step in a `rescue`.
    pub(crate) fn may_rescue(&self, host: &str, sections: &[Section]) -> bool {
        self.reaches_rescue_if(host, sections, |block| block.may_fail)
    }

    /// Returns true if the host would reach a step in a `rescue` if any of the planned tasks failed.
    pub(crate) fn would_rescue_if_task_fails(&self, host: &str, sections: &[Section]) -> bool {
        self.reaches_rescue_if(host, sections, |block| block.may_fail || block.has_started)
    }

    /// Returns true if the host reaches a step in these sections, assuming that the blocks for
    /// which `fails` holds fail.
    fn reaches_rescue_if(
        &self,
        host: &str,
        sections: &[Section],
        fails: impl Fn(&BlockState) -> bool,
    ) -> bool {
        self.with_host(host, |h| {
            let block = |s: &Section| h.blocks.get(&s.block);
            let may_fail =
                |s: &Section| block(s).is_some_and(|block| fails(block) && !block.failed);
            h.host_exit.is_none()
                && sections.iter().all(|s| match s.part {
                    SectionKind::Body => block(s).is_none_or(|block| !block.failed),
                    SectionKind::Rescue => {
                        may_fail(s)
                            || block(s).is_some_and(|block| block.failed && !block.rescue_failed)
                    }
                    SectionKind::Always => block(s).is_none_or(|block| !block.always_failed),
                })
        })
    }

    /// Returns true if the host has left the play, or has a failure that already excludes it from
    /// steps in these sections. Returns false for a host that only skips a `rescue` because its
    /// block succeeded.
    pub(crate) fn has_failed_in(&self, host: &str, sections: &[Section]) -> bool {
        self.with_host(host, |h| {
            let has_failed = |section: &Section| {
                h.blocks.get(&section.block).is_some_and(|block| match section.part {
                    SectionKind::Body => block.failed,
                    SectionKind::Rescue => block.rescue_failed,
                    SectionKind::Always => block.always_failed,
                })
            };
            h.host_exit.is_some() || sections.iter().any(has_failed)
        })
    }

    /// Handles a failed step: execution continues in the innermost block with a `rescue` or
    /// `always`, or the host leaves the play. Returns true if a `rescue` follows, either
    /// immediately or after an inner block's `always`.
    pub(crate) fn record_failure(&self, host: &str, sections: &[Section], failure: Map) -> bool {
        self.with_host(host, |h| {
            let is_rescued = sections.iter().any(|section| {
                let is_forbidden = h.blocks.get(&section.block).is_some_and(|it| it.rescue_failed);
                section.part == SectionKind::Body && section.rescues && !is_forbidden
            });
            if is_rescued && !failure.is_empty() {
                h.failure_variables = failure;
            }
            h.has_unrescued_failure |= !is_rescued;
            Self::propagate_failure(h, sections);
            is_rescued
        })
    }

    /// Makes the host's next failure in these sections skip each `rescue`, but not `always`.
    pub(crate) fn forbid_rescues(&self, host: &str, sections: &[Section]) {
        self.with_host(host, |h| {
            for section in sections.iter().filter(|section| section.part == SectionKind::Body) {
                h.blocks.entry(section.block).or_default().rescue_failed = true;
            }
        });
    }

    /// Returns how the host leaves the play if `meta` ends it now. Skipping the rest of an `always`
    /// section must not turn a failure into a success.
    pub(crate) fn exit_if_ended(&self, host: &str) -> HostExit {
        if self.with_host(host, |h| h.has_unrescued_failure) {
            HostExit::Failed
        } else {
            HostExit::Ended
        }
    }

    /// Marks the enclosing blocks as failed, innermost first, until one has a `rescue` or an
    /// `always`. Without either, the host leaves the play.
    fn propagate_failure(host: &mut HostProgress, sections: &[Section]) {
        for section in sections.iter().rev() {
            let block = host.blocks.entry(section.block).or_default();
            match section.part {
                SectionKind::Body => {
                    block.failed = true;
                    if section.rescues && !block.rescue_failed {
                        return;
                    }
                    block.rescue_failed = true;
                }
                SectionKind::Rescue => (block.failed, block.rescue_failed) = (true, true),
                SectionKind::Always => {
                    block.always_failed = true;
                    continue;
                }
            }
            if section.always {
                // `always` still runs. The end of the block propagates the failure.
                return;
            }
        }
        host.host_exit = Some(HostExit::Failed);
    }

    /// Ends a block. An unrescued failure is propagated to the enclosing blocks.
    pub(crate) fn end_block(&self, host: &str, block: &Section, outer: &[Section]) {
        self.with_host(host, |h| {
            let state = h.blocks.remove(&block.block).unwrap_or_default();
            if h.host_exit.is_some() {
                return;
            }
            if state.failed && state.rescue_failed || state.always_failed {
                Self::propagate_failure(h, outer);
            }
        });
    }

    /// `ansible_failed_task` and `ansible_failed_result` of the last failure.
    pub(crate) fn failure_variables(&self, host: &str) -> Map {
        self.with_host(host, |h| h.failure_variables.clone())
    }

    /// Returns true if the host has failed, even if it still has an `always` section to run.
    pub(crate) fn has_failed(&self, host: &str) -> bool {
        self.with_host(host, |h| {
            h.has_unrescued_failure || h.host_exit.is_some_and(|exit| exit != HostExit::Ended)
        })
    }

    /// `meta: clear_host_errors`: a failed host takes part again from the next play on.
    pub(crate) fn clear_errors_of(&self, host: &str) {
        self.with_host(host, HostProgress::clear_errors);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn section(block: u32, part: SectionKind, rescues: bool, always: bool) -> Section {
        Section { block, part, rescues, always }
    }

    #[test]
    fn rescue_handles_a_failure() {
        let p = Progress::default();
        let body = [section(1, SectionKind::Body, true, true)];
        assert!(p.record_failure("h", &body, Map::default()));
        assert!(!p.is_active_in("h", &body));
        assert!(p.is_active_in("h", &[section(1, SectionKind::Rescue, true, true)]));
        assert!(p.is_active_in("h", &[section(1, SectionKind::Always, true, true)]));
        p.end_block("h", &body[0], &[]);
        assert_eq!(p.exit_reason("h"), None);
    }

    #[test]
    fn always_runs_and_the_failure_propagates() {
        let p = Progress::default();
        let body = [section(1, SectionKind::Body, false, true)];
        assert!(!p.record_failure("h", &body, Map::default()));
        assert!(p.is_active_in("h", &[section(1, SectionKind::Always, false, true)]));
        p.end_block("h", &body[0], &[]);
        assert_eq!(p.exit_reason("h"), Some(HostExit::Failed));
    }

    #[test]
    fn failing_rescue_fails_the_outer_block() {
        let p = Progress::default();
        let outer = section(1, SectionKind::Body, true, false);
        p.record_failure(
            "h",
            &[outer.clone(), section(2, SectionKind::Body, true, false)],
            Map::default(),
        );
        p.record_failure(
            "h",
            &[outer.clone(), section(2, SectionKind::Rescue, true, false)],
            Map::default(),
        );
        assert!(p.is_active_in("h", &[section(1, SectionKind::Rescue, true, false)]));
        assert_eq!(p.exit_reason("h"), None);
    }

    #[test]
    fn failure_outside_a_block_removes_the_host() {
        let p = Progress::default();
        assert!(!p.record_failure("h", &[], Map::default()));
        assert_eq!(p.exit_reason("h"), Some(HostExit::Failed));
    }
}
