//! A task's view of its host while the host's earlier steps are still running. Expected values
//! substitute for results that have not arrived. An evaluation that reads an unpredictable value is
//! invalidated and repeated later.

use super::facts;
use language::template::Binding;
use protocol::value::Value;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The effects that a step in flight will have on later steps once it finishes.
#[derive(Debug, Default)]
pub struct ExpectedEffects {
    /// The variables that the step sets, with their values if already known.
    pub variables: Vec<(String, Option<Value>)>,
    /// The facts that the step reports.
    pub facts: ExpectedFacts,
    /// True if the step may write files on the controller.
    pub writes_controller_files: bool,
    /// True if the host continues with the play even if the step fails.
    pub survives_failure: bool,
}

/// Facts that a step in flight may report.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExpectedFacts {
    /// No facts.
    #[default]
    None,
    /// The facts that `setup` gathers.
    Gathered,
    /// Any facts.
    Any,
}

/// Tracks what one evaluation reads from a host whose earlier steps are still in flight.
#[derive(Debug, Default)]
pub struct PendingView {
    effects: Vec<Arc<ExpectedEffects>>,
    /// The effects that set variables. They are searched for every name that a template reads.
    variable_setters: Vec<Arc<ExpectedEffects>>,
    /// The widest set of facts that any pending step reports.
    facts: ExpectedFacts,
    /// True if other hosts may not have reached this point of the play.
    other_hosts_pending: bool,
    /// True once all earlier steps have finished.
    earlier_steps_finished: AtomicBool,
    /// True if the evaluation read a value that was not known yet.
    is_invalid: AtomicBool,
    /// True if the evaluation read state from hosts that may not have reached this point.
    depends_on_pending_hosts: AtomicBool,
    /// True if the evaluation read a variable that an unfinished step sets.
    has_read_expected_variable: AtomicBool,
    /// True if a request built from this evaluation was sent.
    was_sent: AtomicBool,
}

impl PendingView {
    /// Creates the view for a task that is evaluated while earlier steps with these expected
    /// effects are still running.
    pub fn new(effects: Vec<Arc<ExpectedEffects>>, other_hosts_pending: bool) -> PendingView {
        let variable_setters =
            effects.iter().filter(|effects| !effects.variables.is_empty()).cloned().collect();
        let facts = effects.iter().map(|effects| effects.facts).max().unwrap_or_default();
        PendingView {
            effects,
            variable_setters,
            facts,
            other_hosts_pending,
            ..PendingView::default()
        }
    }

    /// Creates a fresh view with the pending steps of `view`, if any, plus one more step with these
    /// effects.
    #[must_use]
    pub(crate) fn with_one_more_step(
        view: Option<&PendingView>,
        effects: Arc<ExpectedEffects>,
    ) -> PendingView {
        let all =
            view.iter().flat_map(|view| view.effects().iter().cloned()).chain([effects]).collect();
        PendingView::new(all, view.is_some_and(|view| view.other_hosts_pending))
    }

    /// Records that a request built from this evaluation was sent.
    pub(crate) fn set_sent(&self) {
        self.was_sent.store(true, Ordering::Relaxed);
    }

    /// Returns true if a request built from this evaluation was sent.
    pub(crate) fn was_sent(&self) -> bool {
        self.was_sent.load(Ordering::Relaxed)
    }

    /// Invalidates this evaluation, because one that it depends on is invalid.
    pub(crate) fn invalidate(&self) {
        self.is_invalid.store(true, Ordering::Relaxed);
    }

    /// Marks all earlier steps as finished, so that values read from now on are final.
    pub(crate) fn mark_earlier_steps_finished(&self) {
        self.earlier_steps_finished.store(true, Ordering::Relaxed);
    }

    fn earlier_steps_finished(&self) -> bool {
        self.earlier_steps_finished.load(Ordering::Relaxed)
    }

    fn effects(&self) -> &[Arc<ExpectedEffects>] {
        if self.earlier_steps_finished() { &[] } else { &self.effects }
    }

    /// Returns true if everything that was read will be unchanged when the earlier steps have
    /// finished.
    pub fn is_valid(&self) -> bool {
        !self.is_invalid.load(Ordering::Relaxed) && !self.depends_on_pending_hosts()
    }

    /// Returns true if the evaluation read state from other hosts that may not have reached this
    /// point in the play.
    pub(crate) fn depends_on_pending_hosts(&self) -> bool {
        self.depends_on_pending_hosts.load(Ordering::Relaxed)
    }

    pub(crate) fn has_read_expected_variable(&self) -> bool {
        self.has_read_expected_variable.load(Ordering::Relaxed)
    }

    /// Records a read that is valid only once all earlier steps have finished. Returns true if they
    /// have, and otherwise invalidates the evaluation.
    pub(crate) fn require_earlier_steps_finished(&self) -> bool {
        let have_finished = self.effects().is_empty();
        self.is_invalid.fetch_or(!have_finished, Ordering::Relaxed);
        have_finished
    }

    /// Records that the evaluation looked for a file on the controller, which invalidates it if a
    /// pending step may write such files.
    pub(super) fn record_controller_file_read(&self) {
        self.is_invalid.fetch_or(
            self.effects().iter().any(|effects| effects.writes_controller_files),
            Ordering::Relaxed,
        );
    }

    /// Records a read of other hosts, possibly including this one. `hostvars` does not expose
    /// expected values.
    pub(super) fn record_cross_host_read(&self) {
        self.require_earlier_steps_finished();
        self.depends_on_pending_hosts.fetch_or(self.other_hosts_pending, Ordering::Relaxed);
    }

    /// The expected value of a variable that an earlier step sets.
    pub(super) fn expected_variable(&self, name: &str) -> Option<Binding> {
        let setters = if self.earlier_steps_finished() { &[][..] } else { &self.variable_setters };
        let variables = setters.iter().rev().flat_map(|effects| effects.variables.iter().rev());
        let (_, value) = variables.into_iter().find(|(candidate, _)| candidate == name)?;
        self.has_read_expected_variable.store(true, Ordering::Relaxed);
        Some(Binding::Value(value.clone().unwrap_or_else(|| self.invalidate_as_unknown(name))))
    }

    /// Returns an unknown value, and invalidates the evaluation, if a pending step may report this
    /// fact. Otherwise returns `None`.
    pub(super) fn pending_fact(&self, name: &str) -> Option<Binding> {
        let is_expected = match self.facts {
            ExpectedFacts::None => false,
            ExpectedFacts::Gathered => name.starts_with("ansible_"),
            ExpectedFacts::Any => true,
        };
        (is_expected && !self.earlier_steps_finished() && facts::becomes_variable(name))
            .then(|| Binding::Value(self.invalidate_as_unknown(name)))
    }

    /// Returns an unknown value for `ansible_facts`, and invalidates the evaluation, if a pending
    /// step may report facts. Otherwise returns `None`.
    pub(super) fn pending_facts(&self) -> Option<Binding> {
        (self.facts != ExpectedFacts::None && !self.earlier_steps_finished())
            .then(|| Binding::Value(self.invalidate_as_unknown("ansible_facts")))
    }

    /// Invalidates the evaluation and returns an unknown value for `name`.
    fn invalidate_as_unknown(&self, name: &str) -> Value {
        self.is_invalid.store(true, Ordering::Relaxed);
        Value::unknown(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_reportable_variables_wait_for_facts() {
        let waits = |name: &str| {
            let view = PendingView::new(
                vec![Arc::new(ExpectedEffects {
                    facts: ExpectedFacts::Any,
                    ..ExpectedEffects::default()
                })],
                false,
            );
            view.pending_fact(name).is_some() && !view.is_valid()
        };
        assert_eq!(
            ["ansible_distribution", "ansible_user", "ansible_inject_invocation"].map(waits),
            [true, false, false]
        );
    }
}
