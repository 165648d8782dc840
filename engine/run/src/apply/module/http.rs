//! HTTP requests that may change something. They report no change, so a plan lists them like
//! commands with `changed_when: false`, and the apply holds them to their arguments.

use super::check_mode::applies_all_changes;
use super::request::too_early_error;
use super::subject;
use crate::apply::context::TaskContext;
use crate::apply::outcome::action_result::ActionResult;
use crate::vars::HostScope;
use language::diagnostic::Result;
use playbook::short_name;
use protocol::change::{Action, Change};
use protocol::value::{Map, Value};

/// The methods that only read (RFC 9110, section 9.2.1), and that a plan therefore sends.
const SAFE_METHODS: [&str; 3] = ["GET", "HEAD", "OPTIONS"];

/// Returns true if a call sends a request that may change something, or saves the response.
pub(crate) fn is_write(module: &str, args: &Map) -> bool {
    let is_set = |name: &str| args.get(name).is_some_and(|value| *value != Value::Null);
    // `_raw_params` stands for a dictionary of arguments that is still unknown.
    modules::registry::traits(module).sends_http_request
        && (is_set("dest")
            || is_set("_raw_params")
            || method(args).is_none_or(|method| !SAFE_METHODS.contains(&method.as_str())))
}

/// Returns the request's method, unless it is unknown or secret.
fn method(args: &Map) -> Option<String> {
    match args.get("method") {
        None | Some(Value::Null) => Some("GET".to_owned()),
        Some(method) => method.as_str().filter(|_| !method.has_secret()).map(str::to_uppercase),
    }
}

/// Returns the name under which a request is listed, such as `POST http://example.org/`.
pub(crate) fn label(args: &Map, subject: &str) -> String {
    method(args).map_or_else(|| subject.to_owned(), |method| format!("{method} {subject}"))
}

/// Returns the task's result if the current call is a write that the reviewed plan does not allow.
/// The requests of an action plugin are reviewed with the plugin.
pub(super) async fn refuse_unreviewed(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    args: &Map,
) -> Result<Option<ActionResult>> {
    let module = short_name(&ctx.task.action.module);
    let needs_approval = is_write(module, args)
        && ctx.reviewer(scope).is_some_and(|reviewer| reviewer.review().has_calls());
    if !needs_approval || !applies_all_changes(ctx, scope)? {
        return Ok(None);
    }
    if !ctx.start_in_order(scope).await {
        return Err(too_early_error());
    }
    let request = Change::new(Action::Run, module, label(args, &subject::of(ctx, scope, args)));
    Ok(ctx.review_controller_change(scope, &request).await)
}
