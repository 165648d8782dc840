//! Asks the members of a play whether they are in service.

use crate::apply::run::Run;
use crate::apply::run::connection_options::connection_variable;
use crate::apply::run::progress::HostExit;
use crate::apply::run::records::queries::Login;
use crate::apply::run::redaction::Redactor;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::locks::read;
use protocol::value::Value;
use protocol::wire::{
    Availability, Coverage, Inspection, Mode, Operation, Permission, Request, Status, Survey,
    SurveyAnswer, SurveyedUnit,
};
use std::collections::HashSet;

/// The variable that lists the hosts which do not count.
pub(super) const OUT_OF_SERVICE: &str = "engine_out_of_service";

/// A host of a play's pattern.
pub(crate) struct Member {
    pub(crate) host: String,
    /// The name in the host's records, which differs after a rename.
    pub(crate) recorded_name: String,
    /// True if the run selects it, and no wave has had it yet.
    pub(crate) is_pending: bool,
    /// False if tags leave out the tasks that start its units.
    pub(crate) is_started_by_run: bool,
    /// The users that run its units, each with the units that the tasks name.
    pub(crate) logins: Vec<(Login, Vec<SurveyedUnit>)>,
    pub(crate) coverage: Coverage,
    pub(crate) state: Availability,
    /// Why it is unavailable.
    pub(super) reason: String,
    pub(super) unavailable_units: Vec<String>,
    /// True if it needs no survey, or cannot have one.
    is_settled: bool,
}

impl Member {
    pub(crate) fn new(host: &str, is_pending: bool, coverage: Coverage) -> Member {
        Member {
            host: host.to_owned(),
            recorded_name: host.to_owned(),
            is_pending,
            is_started_by_run: true,
            logins: Vec::new(),
            coverage,
            state: Availability::Outside,
            reason: String::new(),
            unavailable_units: Vec::new(),
            is_settled: false,
        }
    }

    /// Gives the member a state that no survey changes.
    pub(crate) fn settle(&mut self, state: Availability, reason: &str) {
        (self.state, self.reason, self.is_settled) = (state, reason.to_owned(), true);
    }

    pub(super) fn record_name(&self, run: &Run, play: &str) -> String {
        let project = run.options.project.as_deref().unwrap_or_default();
        format!("{project}\n{}\n{play}", self.recorded_name)
    }

    /// Call this after a survey that has waited.
    pub(super) fn has_failed_to_become_ready(&self) -> bool {
        matches!(self.state, Availability::Unknown | Availability::Unready | Availability::Stopped)
    }

    /// Updates the state. With `waits`, the host first waits until its running units are ready.
    pub(super) async fn survey(&mut self, run: &Run, plays: &[String], waits: bool) {
        if self.is_settled {
            return;
        }
        let (state, reason, units) = match self.ask(run, plays, waits).await {
            Ok(answer) => (answer.availability, answer.reasons.join("; "), answer.down_units),
            Err(error) => (Availability::Unknown, error.summary, Vec::new()),
        };
        // A member whose units this undo has removed has left the group.
        let had_units = !matches!(self.state, Availability::New | Availability::Outside);
        if run.is_undo() && state == Availability::New && had_units && !self.is_pending {
            return self.settle(Availability::Outside, "");
        }
        tracing::debug!(host = self.host, ?state, "surveyed a member");
        let redactor = Redactor::for_task(&Default::default(), &[], run.templates.vault());
        let reason = redactor.with_known(run.host_secrets.sent_to(&self.host)).redact_text(&reason);
        (self.state, self.reason, self.unavailable_units) = (state, reason, units);
    }

    async fn ask(&self, run: &Run, plays: &[String], waits: bool) -> Result<SurveyAnswer> {
        if run.progress.exit_reason(&self.host) == Some(HostExit::Unreachable) {
            return Err(Box::new(Diagnostic::new(Kind::Unreachable, "it is unreachable")));
        }
        let records: Vec<String> = plays.iter().map(|play| self.record_name(run, play)).collect();
        let mut result = SurveyAnswer {
            availability: Availability::Outside,
            reasons: Vec::new(),
            down_units: Vec::new(),
        };
        for (login, units) in &self.logins {
            let survey = Survey {
                records: records.clone(),
                units: units.clone(),
                coverage: self.coverage,
                waits,
            };
            let answer = match send(run, login, survey).await {
                // A task creates the user first.
                Err(error) if error.kind == Kind::NoUser => SurveyAnswer {
                    availability: Availability::New,
                    reasons: Vec::new(),
                    down_units: Vec::new(),
                },
                answer => answer?,
            };
            result.availability = combine(result.availability, answer.availability);
            result.reasons.extend(answer.reasons);
            result.down_units.extend(answer.down_units);
        }
        Ok(result)
    }
}

async fn send(run: &Run, (connection, user): &Login, survey: Survey) -> Result<SurveyAnswer> {
    // Members that wait for each other must not hold each other's turn.
    let _permit = if survey.waits { None } else { Some(run.limits.forks.acquire().await) };
    let operation = Operation::Inspect(Inspection::Availability(survey));
    let request = Request::new(run.new_request_id(), operation, Mode::PLAN, Permission::ReadOnly);
    let response = run.remotes.run_request(connection, user.as_ref(), request).await?;
    let failed = |reason: String| Box::new(Diagnostic::new(Kind::Failed, reason));
    match response.status {
        Status::Failed(failure) => Err(failed(failure.message)),
        _ => response
            .answer
            .and_then(|answer| answer.decode().ok())
            .ok_or_else(|| failed("it gave no answer".into())),
    }
}

/// Returns the state of a host on which two users run units.
fn combine(first: Availability, second: Availability) -> Availability {
    use Availability::{New, Outside, PossiblyNew, Ready, Stopped, Unready};
    match (first, second) {
        (Ready, Stopped) | (Stopped, Ready) => Unready,
        _ => [Unready, Ready, Stopped, New, PossiblyNew]
            .into_iter()
            .find(|state| *state == first || *state == second)
            .unwrap_or(Outside),
    }
}

/// Returns the hosts that [`OUT_OF_SERVICE`] lists in any of these scopes.
///
/// # Errors
/// An entry matches no host.
pub(crate) fn out_of_service_hosts(run: &Run, scopes: &[HostScope]) -> Result<HashSet<String>> {
    let mut patterns = HashSet::new();
    for scope in scopes {
        let Some(value) = connection_variable(run, scope, OUT_OF_SERVICE)? else { continue };
        let entries = value.as_list().map_or_else(|| vec![value.clone()], <[Value]>::to_vec);
        patterns.extend(entries.iter().map(|entry| entry.reveal().to_string()));
    }
    let (inventory, mut hosts) = (read(&run.fleet.inventory), HashSet::new());
    for pattern in patterns.iter().filter(|pattern| !pattern.trim().is_empty()) {
        if let Some(unmatched) = inventory.unmatched_pattern_warnings(pattern).into_iter().next() {
            return Err(Box::new(unmatched.note(format!("it is listed in `{OUT_OF_SERVICE}`"))));
        }
        hosts.extend(inventory.select(pattern)?);
    }
    Ok(hosts)
}
