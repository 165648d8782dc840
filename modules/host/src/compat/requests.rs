//! The released functions that take or return the released requests and responses. They convert to
//! those of `protocol::wire`.

use crate::Host;
use crate::records::ledger::journal::RunJournals;
use crate::records::ledger::undo::{UndoRecording, capture};
use crate::records::ledger::{
    ModuleRegistry, Query, RunLog, RunReport, TaskSecrets, TrackedTask, run_log, tracker,
};
use crate::traits::ModuleTraits;
use protocol::messages::{Request, Response};
use protocol::review::Review;
use protocol::value::Value;
use protocol::wire::released::{
    self, ANSWER_RETURN, FULL_AGENT_ARGUMENT, QUERY_ARGUMENT, SECRETS_ARGUMENT, UNDO_ARGUMENT,
    UNDO_FAILURE_RETURN,
};
use protocol::wire::{Completion, Encoded, Secrets};
use serde::de::DeserializeOwned;

impl Host {
    /// Restricts the following module runs, which belong to `request_id`, to the changes in
    /// `review`. `None` lifts the restriction.
    pub fn restrict_to_review(&mut self, request_id: u64, review: Option<Review>) {
        let review = review.unwrap_or_else(Review::allow_all);
        self.restrict(request_id, released::permission(&review), review.protection);
    }
}

impl Query {
    /// Builds the request that carries this query. `live` is false in a plan, whose changes the
    /// answer then takes into account.
    pub fn request(&self, id: u64, live: bool) -> Request {
        let mut request = Request { id, module: "ping".into(), live, ..Request::default() };
        request.args.insert(QUERY_ARGUMENT.into(), released::to_value(&Encoded::new(self)));
        if self.may_run_modules() {
            request.args.insert(FULL_AGENT_ARGUMENT.into(), true.into());
        }
        request
    }

    /// Extracts the answer from a response.
    ///
    /// # Errors
    /// The ledger cannot be read, or a removal has failed.
    pub fn answer<T: DeserializeOwned>(response: &Response) -> Result<T, String> {
        let answer = response.returns.get(ANSWER_RETURN).map(released::from_value);
        let response = Response { status: response.status.clone(), ..Response::default() };
        Completion { answer, ..response.into() }.ledger_answer()
    }

    /// Extracts the answer from a response, even if the request has failed or is incomplete.
    pub fn partial_answer<T: DeserializeOwned>(response: &Response) -> Option<T> {
        released::from_value(response.returns.get(ANSWER_RETURN)?).decode().ok()
    }
}

/// Returns true if `RunLog::handle_query` handles this request.
pub fn is_query(request: &Request) -> bool {
    request.args.contains_key(QUERY_ARGUMENT)
        || request.undo.as_ref().is_some_and(|undo| !undo.disturbs)
}

/// Returns true if a query may run modules that the core agent lacks.
pub fn needs_full_agent(request: &Request) -> bool {
    request.args.contains_key(FULL_AGENT_ARGUMENT)
}

impl RunLog {
    /// Handles a request for which `is_query` returns true.
    pub fn handle_query(
        &mut self,
        host: &mut Host,
        modules: ModuleRegistry<'_>,
        journals: &mut RunJournals,
        request: &Request,
    ) -> Response {
        let request = request.clone().into();
        released::response(run_log::handle_ledger_request(self, host, modules, journals, &request))
    }
}

impl RunReport {
    /// Returns false if the run is limited to a role, and the task name does not start with it.
    pub fn covers(&self, task_name: &str) -> bool {
        self.role.is_none() || self.role.as_deref() == released::role_in_name(task_name)
    }
}

impl TrackedTask {
    /// Prepares to track a request. Returns `None` for a plan that records nothing.
    pub fn of(
        request: &Request,
        traits: &'static ModuleTraits,
        secrets: TaskSecrets,
    ) -> Option<TrackedTask> {
        tracker::tracked_task(&request.clone().into(), traits, secrets)
    }
}

impl TaskSecrets {
    /// The reserved argument that carries the secrets.
    pub const ARGUMENT: &str = SECRETS_ARGUMENT;

    /// Adds a task's secrets to its request. If `is_no_log` is true, any argument may be secret.
    pub fn attach<'t>(
        request: &mut Request,
        texts: impl Iterator<Item = &'t str>,
        is_no_log: bool,
    ) {
        let texts = Secrets::new(texts, is_no_log).texts.into_iter().flatten().map(Value::from);
        request.args.insert(
            SECRETS_ARGUMENT.into(),
            Value::map([("no_log", Value::Bool(is_no_log)), ("texts", Value::list(texts))]),
        );
    }

    /// Removes the list of secrets from a request.
    pub fn take_from(request: &mut Request) -> TaskSecrets {
        released::take_secrets(request).into()
    }
}

impl UndoRecording {
    /// The reserved argument that carries it.
    pub const ARGUMENT: &str = UNDO_ARGUMENT;

    /// Makes the agent keep undo data for a request, unless undo data is turned off.
    pub fn attach_to(&self, request: &mut Request) {
        let encoded = crate::unstable::encode_undo_recording(self);
        request.args.extend(encoded.map(|run| (UNDO_ARGUMENT.into(), released::to_value(&run))));
    }

    /// Removes from a response the reason why its changes were not recorded, and returns it.
    pub fn take_failure(response: &mut Response) -> Option<String> {
        response.returns.shift_remove(UNDO_FAILURE_RETURN).map(|reason| reason.to_string())
    }
}

impl Host {
    /// Removes the [`UndoRecording`] from a request, and records its changes until
    /// [`Host::end_undo_recording`].
    pub fn begin_undo_recording(
        &mut self,
        request: &mut Request,
        secrets: &TaskSecrets,
        traits: &ModuleTraits,
    ) {
        if let Some(argument) = request.args.shift_remove(UNDO_ARGUMENT) {
            capture::begin_undo_recording(self, released::from_value(&argument), secrets, traits);
        }
    }

    /// Records the state in which a request has left its resources, and adds to the response what
    /// could not be recorded.
    pub fn end_undo_recording(&mut self, response: &mut Response) {
        let mut completion = std::mem::take(response).into();
        capture::end_undo_recording(self, &mut completion);
        *response = released::response(completion);
    }
}
