//! Decides which tasks may run ahead of their host's earlier steps, and which effects later steps
//! must expect from them.

use super::TaskContext;
use crate::apply::outcome::TaskOutcome;
use crate::apply::run::Run;
use crate::apply::run::host_order::TurnRule;
use crate::graph::dag::reaches_other_hosts;
use crate::graph::{Step, StepKind};
use crate::vars::{ExpectedEffects, ExpectedFacts};
use contract::module::Effects;
use language::yaml::{Data, Node};
use playbook::controller_actions::Trait;
use playbook::{Task, controller_actions, short_name};
use std::sync::atomic::Ordering;

/// Keywords that make a task wait, or use a different connection from the host's other steps.
const BLOCKING_KEYWORDS: [&str; 5] =
    ["connection", "delegate_to", "revert_after", "throttle", "timeout"];

/// Returns true if a step may be prepared while the host's earlier steps are still running. The
/// step must have no side effects before its request reaches the host, so that it can be prepared
/// again.
pub(crate) fn may_speculate(run: &Run, step: &Step) -> bool {
    !run.mode.is_offline() && !observer_may_enforce_plan(run) && allows_pipelining(run, step)
}

/// Returns true if the agent's response lists everything that the step changes, and the agent can
/// run it as a read-only probe.
pub(crate) fn reports_all_changes(run: &Run, step: &Step) -> bool {
    may_speculate(run, step) && !reaches_other_hosts(step)
}

/// Decides whether a step must wait for its turn (all hosts have finished the earlier steps) before
/// it starts, or only before its result takes effect.
pub(crate) fn turn_rule(run: &Run, step: &Step) -> TurnRule {
    if run.options.disables_optimizations {
        TurnRule::StartInTurn
    } else if !run.mode.is_apply() {
        if step.task().is_some_and(|task| is_independent_in_plan(task)) {
            TurnRule::Unobservable
        } else {
            TurnRule::CommitInTurn
        }
    } else if reports_all_changes(run, step) {
        TurnRule::Probe
    } else {
        TurnRule::StartInTurn
    }
}

/// Returns true if planning the task sets no variables and evaluates nothing after the host
/// responds.
fn is_independent_in_plan(task: &Task) -> bool {
    let name = short_name(&task.action.module);
    let is_plain_module = || {
        modules::registry::find(name).is_some_and(|module| {
            !module.tells_facts && !modules::registry::traits(module.name).runs_external_module
        })
    };
    let sets_nothing = matches!(name, "assert" | "debug" | "fail" | "template")
        || is_plain_module() && !controller_actions::has_trait(name, Trait::GathersFacts);
    sets_nothing
        && task.register.is_none()
        && task.projections.is_empty()
        && task.until.is_none()
        && only_host_can_fail(task)
}

/// Returns true if a caller of the library may be enforcing a saved plan from its own observer,
/// which must see each task's result before the next task begins. Such a run has a fingerprint key
/// but no reviewed plan.
fn observer_may_enforce_plan(run: &Run) -> bool {
    run.mode.is_apply()
        && run.options.fingerprinter.is_some()
        && run.rules.reviewed_plan.get().is_none()
}

/// Returns true if neither the step nor the run's options require each step to finish before the
/// next is prepared.
fn allows_pipelining(run: &Run, step: &Step) -> bool {
    let StepKind::Task(task) = &step.kind else { return false };
    // Whether a role runs again depends on the outcome of its earlier use.
    let may_repeat_role =
        std::iter::successors(step.context.role.as_ref(), |role| role.parent.as_ref())
            .any(|role| role.once);
    // `--resume` and `--target` select individual tasks.
    let selects_tasks = run.resumed_run().is_some() || !run.options.targets.is_empty();
    let is_verbose_or_stepping =
        run.fleet.options.verbosity > 2 || run.options.step_confirmation.is_some();
    let has_blocking_keyword = || {
        BLOCKING_KEYWORDS.iter().any(|keyword| step.context.innermost_keyword(keyword).is_some())
    };
    let is_allowed = !run.options.disables_optimizations
        && !may_repeat_role
        && !selects_tasks
        && !is_verbose_or_stepping;
    is_allowed
        && *step.plain.get_or_init(|| {
            !has_blocking_keyword() && can_prepare_twice(step, task, run.mode.is_apply())
        })
}

/// Returns true if it is safe to prepare the task twice.
fn can_prepare_twice(step: &Step, task: &Task, live: bool) -> bool {
    let name = short_name(&task.action.module);
    let is_pipelined_module = || {
        modules::registry::find(name)
            .is_some_and(|module| !modules::registry::traits(module.name).not_pipelined)
    };
    // Cached facts cannot be rolled back, and neither can facts that one loop item sets for the
    // next.
    let is_cached = || {
        !task.action.templates.is_empty()
            || task.action.args.iter().any(|(name, _)| name == "cacheable")
    };
    let sets_fact = || name == "set_fact" && task.looped.is_none() && !is_cached();
    let is_repeatable_action = controller_actions::has_trait(name, Trait::Repeatable)
        || sets_fact()
        || is_pipelined_module();
    // `changed_when` may cancel handlers that the host has recorded as pending. That must be
    // resolved before the host records anything else.
    let may_notify = task.notify.is_some() || !step.context.notify.is_empty();
    let may_withdraw_notifications = task.changed_when.is_some() && may_notify;
    // The next item would run before this one is retried. That is only safe in a plan, which
    // changes nothing.
    let is_retried = (task.until.is_some() || task.retries.is_some())
        && (live || !retries_only_on_failure(task));
    let runs_once = !task.action.local && task.background.is_none() && !is_retried;
    is_repeatable_action && !may_withdraw_notifications && runs_once && !task.reads_own_results
}

/// Returns true if the task is retried only after a failure, as with `until: result is success`.
fn retries_only_on_failure(task: &Task) -> bool {
    let Some(until) = &task.until else { return true };
    let single = until
        .as_list()
        .and_then(|conditions| if let [only] = conditions { Some(only) } else { None });
    let (Some(text), Some(register)) = (single.unwrap_or(until).as_str(), task.register.as_deref())
    else {
        return false;
    };
    match text.split_whitespace().collect::<Vec<_>>()[..] {
        [name, "is", "success" | "succeeded" | "successful"]
        | [name, "is", "not", "failed"]
        | ["not", name, "is", "failed"] => name == register,
        ["not", failed] => failed.strip_suffix(".failed") == Some(register),
        _ => false,
    }
}

/// Returns true if, once the task is sent, only the host can make it fail.
fn only_host_can_fail(task: &Task) -> bool {
    let is_literal =
        |node: &Option<Node>| node.as_ref().is_none_or(|node| matches!(node.data(), Data::Bool(_)));
    // These are evaluated against an item's result.
    let reads_result = task.loop_control.iter().any(|control| {
        ["label", "pause", "break_when"].iter().any(|key| control.get(key).is_some())
    });
    let adds_no_failure =
        task.failed_when.as_ref().is_none_or(|node| matches!(node.data(), Data::Bool(false)));
    adds_no_failure && is_literal(&task.changed_when) && !reads_result
}

impl TaskContext<'_> {
    /// Returns true if the next step may start as soon as this one is sent. Must be called before
    /// sending.
    pub(crate) fn may_release_next(&self) -> bool {
        // The agent does not see a failure on the controller, so it would run later requests. That
        // is harmless if they are probes, as they are while this step holds its turn, and if no
        // request follows the failure, which would confirm them in the host's journal.
        let may_discard_later_steps = self.run.mode.is_apply()
            && self.slot.has_turn()
            && !self.batch.continues_after_failure(self.inherited);
        self.may_speculate
            && (may_discard_later_steps || only_host_can_fail(self.task))
            && self.handlers_exist()
    }

    /// Records that an item was sent or needs no request. After the last item, lets the next step
    /// start if `may_release` is true.
    pub(crate) fn record_item_sent(&self, may_release: bool) {
        if self.items_to_send.fetch_sub(1, Ordering::Relaxed) == 1 && may_release {
            let writes_controller_files = self.writes_controller_files();
            self.slot.release_next(ExpectedEffects {
                writes_controller_files,
                ..self.expected_effects(None)
            });
        }
    }

    /// Keeps the next step waiting until the task has finished, because its effects have turned out
    /// to be unpredictable.
    pub(crate) fn hold_next_step(&self) {
        // This item is never sent.
        self.items_to_send.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the effects that a loop item must expect from the previous item while that is still
    /// running.
    pub(crate) fn effects_between_items(&self) -> ExpectedEffects {
        let variables = self.task.register.iter().map(|name| (name.clone(), None)).collect();
        let writes_controller_files = self.writes_controller_files();
        ExpectedEffects {
            variables,
            facts: self.expected_facts(),
            writes_controller_files,
            ..ExpectedEffects::default()
        }
    }

    /// Returns the facts that the task may report.
    fn expected_facts(&self) -> ExpectedFacts {
        match short_name(&self.task.action.module) {
            name if controller_actions::has_trait(name, Trait::GathersFacts) => {
                ExpectedFacts::Gathered
            }
            name if modules::registry::find(name).is_some_and(|module| module.tells_facts) => {
                ExpectedFacts::Any
            }
            _ => ExpectedFacts::None,
        }
    }

    /// Returns true if the task may write files on the controller: its host is not remote, or its
    /// module may have effects beyond its host.
    fn writes_controller_files(&self) -> bool {
        let name = short_name(&self.task.action.module);
        let writes_only_its_host =
            || modules::registry::find(name).is_some_and(|module| module.effects == Effects::Local);
        !self.slot.is_remote() || name != "template" && !writes_only_its_host()
    }

    /// Lets the next step start speculatively from this task's outcome before earlier steps have
    /// finished, if the outcome is known and is not a failure.
    pub(crate) fn publish_effects(&self, outcome: &TaskOutcome) {
        if self.may_speculate
            && !self.snapshot.earlier_steps_finished
            && !outcome.is_failure()
            && outcome.possibly_set_variables.is_empty()
            && self.may_send(&self.scope)
            && self.handlers_exist()
        {
            self.slot.release_next(self.expected_effects(Some(outcome)));
        }
    }

    /// Returns the variables and facts that this task may set, for later steps that are prepared
    /// speculatively. With `outcome`, their values are included.
    fn expected_effects(&self, outcome: Option<&TaskOutcome>) -> ExpectedEffects {
        let registered = self.task.register.iter().map(|name| {
            (name.clone(), outcome.map(|outcome| self.value_to_register(outcome, name)))
        });
        let facts_set = outcome.into_iter().flat_map(|outcome| {
            outcome.assignments.iter().map(|(name, value)| (name.clone(), Some(value.clone())))
        });
        ExpectedEffects {
            variables: registered.chain(facts_set).collect(),
            facts: if outcome.is_some() { ExpectedFacts::None } else { self.expected_facts() },
            writes_controller_files: false,
            survives_failure: self.task.failed_when.is_some()
                || self.inherited.innermost_keyword("ignore_errors").is_some()
                || self.inherited.innermost_keyword("ignore_unreachable").is_some()
                || self.inherited.sections.iter().any(|section| section.rescues || section.always),
        }
    }
}
