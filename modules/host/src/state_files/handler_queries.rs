//! The controller's messages about pending handlers. Like ledger queries, they are reserved
//! arguments of a module request, because the released message types cannot be extended.

use super::pending_handlers::{self, Notification, Notifier};
use protocol::messages::{PendingHandler, Request, Response, Status};
use protocol::outcome::Failure;
use protocol::value::Value;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The reserved argument that holds a request's [`Notifier`].
pub const NOTIFIER_ARGUMENT: &str = "_notifier";
const QUERY_ARGUMENT: &str = "_pending_handlers";
const ANSWER_KEY: &str = "notifications";

/// A query about the pending handlers of the agent's user.
#[derive(Serialize, Deserialize)]
pub enum HandlerQuery {
    /// Return all of them.
    List,
    /// Remove these, and return an empty list once that is on disk.
    Remove(Vec<PendingHandler>),
}

impl HandlerQuery {
    /// Builds the request that carries this query.
    pub fn request(&self) -> Request {
        let mut request = Request { module: "ping".into(), ..Request::default() };
        request.args.insert(QUERY_ARGUMENT.into(), encode(self));
        request
    }

    /// Runs the query in a request. Returns `None` if the request has none.
    pub fn handle(request: &Request) -> Option<Response> {
        let query = decode(request.args.get(QUERY_ARGUMENT)?);
        let mut response = Response { id: request.id, ..Response::default() };
        match query.and_then(HandlerQuery::run) {
            Ok(answer) => _ = response.returns.insert(ANSWER_KEY.into(), encode(&answer)),
            Err(why) => response.status = Status::Failed(Failure::new(why)),
        }
        Some(response)
    }

    /// Extracts the answer from a response.
    ///
    /// # Errors
    /// The file of pending handlers cannot be read or written.
    pub fn answer(response: &Response) -> Result<Vec<Notification>, String> {
        match &response.status {
            Status::Failed(failure) => Err(failure.message.clone()),
            _ => decode(response.returns.get(ANSWER_KEY).unwrap_or(&Value::Null)),
        }
    }

    fn run(self) -> Result<Vec<Notification>, String> {
        let Some(file) = pending_handlers::file_path() else { return Ok(Vec::new()) };
        match self {
            HandlerQuery::List => pending_handlers::read(&file),
            HandlerQuery::Remove(done) => {
                pending_handlers::remove(&file, &done).map(|()| Vec::new())
            }
        }
    }
}

impl Notifier {
    /// Adds this notifier to a request, to be stored with the request's handlers.
    pub fn attach(&self, request: &mut Request) {
        request.args.insert(NOTIFIER_ARGUMENT.into(), encode(self));
    }

    /// Removes the notifier from a request, and returns it.
    pub fn take_from(request: &mut Request) -> Option<Notifier> {
        decode(&request.args.shift_remove(NOTIFIER_ARGUMENT)?).ok()
    }
}

fn encode(value: &impl Serialize) -> Value {
    // Serialising strings into memory cannot fail.
    serde_json::to_string(value).unwrap_or_default().into()
}

fn decode<T: DeserializeOwned>(value: &Value) -> Result<T, String> {
    serde_json::from_str(value.as_str().unwrap_or_default())
        .map_err(|error| format!("a message about pending handlers cannot be read: {error}"))
}
