//! HTTP requests that may change something. They report no change, so a plan lists them like
//! commands with `changed_when: false`, and the apply holds them to their arguments.

use super::arguments::render_module_name;
use super::check_mode::{applies_all_changes, may_change_host};
use super::request::too_early_error;
use super::subject;
use crate::apply::context::TaskContext;
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::run::secret_arguments::has_secret_key;
use crate::vars::HostScope;
use language::diagnostic::Result;
use playbook::short_name;
use protocol::change::{Action, Change};
use protocol::value::{Map, SECRET_PLACEHOLDER, Value};

/// The methods that only read (RFC 9110, section 9.2.1), and that a plan therefore sends.
const SAFE_METHODS: [&str; 3] = ["GET", "HEAD", "OPTIONS"];

/// A part of a URL counts as a token if it has this many letters and digits in a row, and they are
/// not a plain word. A UUID ends with such a run.
const MIN_TOKEN_RUN_LENGTH: usize = 12;
/// A part of this length counts as a token even if punctuation interrupts its runs.
const MIN_PUNCTUATED_TOKEN_LENGTH: usize = 32;

/// Returns true if a call sends a request that may change something, or saves the response.
pub(crate) fn is_write(module: &str, args: &Map) -> bool {
    saves_response(module, args) || may_change_server(module, args)
}

/// Like [`is_write`], but excludes `POST`, which JSON-RPC and GraphQL also use for queries.
pub(super) fn is_certain_write(module: &str, args: &Map) -> bool {
    saves_response(module, args)
        || may_change_server(module, args) && method(args).is_none_or(|method| method != "POST")
}

/// Returns true if a call writes the response to a file.
pub(super) fn saves_response(module: &str, args: &Map) -> bool {
    modules::registry::traits(module).sends_http_request && is_set(args, "dest")
}

/// Returns true if a call sends a request whose method may change something.
pub(super) fn may_change_server(module: &str, args: &Map) -> bool {
    // `_raw_params` stands for a dictionary of arguments that is still unknown.
    modules::registry::traits(module).sends_http_request
        && (is_set(args, "_raw_params")
            || method(args).is_none_or(|method| !SAFE_METHODS.contains(&method.as_str())))
}

fn is_set(args: &Map, name: &str) -> bool {
    args.get(name).is_some_and(|value| *value != Value::Null)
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

/// Redacts the parts of a URL's path and query that look like credentials. The URL of a webhook is
/// its only credential, and plans are posted to pull requests.
pub(crate) fn redact_tokens(url: &str) -> String {
    let authority_start = url.find("://").map(|at| at + "://".len());
    let path_start = authority_start.and_then(|at| Some(at + url[at..].find(['/', '?', '#'])?));
    let Some((origin, rest)) = path_start.map(|at| url.split_at(at)) else { return url.to_owned() };
    // Parentheses and spaces separate placeholders from the text around them.
    let is_separator = |c: char| "/?&#;() ".contains(c);
    let mut redacted = origin.to_owned();
    for piece in rest.split_inclusive(is_separator) {
        let part = piece.strip_suffix(is_separator).unwrap_or(piece);
        let value_start =
            part.find('=').filter(|at| !is_token(&part[..*at])).map_or(0, |at| at + 1);
        let (name, value) = part.split_at(value_start);
        let is_secret = is_token(value) || !value.is_empty() && has_secret_key(name);
        redacted.extend([name, if is_secret { SECRET_PLACEHOLDER } else { value }]);
        redacted += &piece[part.len()..];
    }
    redacted
}

fn is_token(part: &str) -> bool {
    let is_random = |text: &str| {
        let has = |class: fn(&u8) -> bool| text.as_bytes().iter().any(class);
        has(u8::is_ascii_digit) || has(u8::is_ascii_lowercase) && has(u8::is_ascii_uppercase)
    };
    let mut runs = part.split(|c: char| !c.is_ascii_alphanumeric());
    runs.any(|run| run.len() >= MIN_TOKEN_RUN_LENGTH && is_random(run))
        || part.len() >= MIN_PUNCTUATED_TOKEN_LENGTH && is_random(part)
}

/// Returns true in a plan if a call only asks a server, whose answer an earlier change may alter.
/// Nothing shows which hosts serve a URL, so any change counts.
pub(super) async fn may_answer_change(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
) -> Result<bool> {
    if !ctx.run.mode.is_plan() || is_write(module, args) || may_change_host(ctx, scope)? {
        return Ok(false);
    }
    if !ctx.start_in_order(scope).await {
        return Err(too_early_error());
    }
    let progress = &ctx.run.progress;
    // Otherwise, the result would depend on how far the other hosts are.
    if ctx.batch.is_linear() && ctx.changes_nothing() {
        return Ok(!progress.has_no_known_changes());
    }
    Ok(progress
        .counts_of(ctx.host)
        .is_some_and(|(counts, _)| counts.changed + counts.undecided > 0))
}

/// Returns the task's result if the current call is a write that the reviewed plan does not allow.
/// The requests of an action plugin are reviewed with the plugin.
pub(super) async fn refuse_unreviewed(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
) -> Result<Option<ActionResult>> {
    let needs_approval = is_write(module, args)
        && short_name(&render_module_name(ctx, scope)?) == module
        && ctx.reviewer(scope).is_some();
    if !needs_approval || !applies_all_changes(ctx, scope)? {
        return Ok(None);
    }
    if !ctx.start_in_order(scope).await {
        return Err(too_early_error());
    }
    let subject = redact_tokens(&subject::of(ctx, scope, args));
    let request = Change::new(Action::Run, module, label(args, &subject));
    Ok(ctx.review_controller_change(scope, &request).await)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tokens_are_redacted() {
        for (template, token) in [
            ("https://chat.example.org/services/T01/B02/@", "qWeRtYuIoPaSdFgHjKlZxCvB"),
            ("https://chat.example.org/@/sendMessage", "bot1234:AAb-cdefg_hijklmn-opqrs_tuvwxyz"),
            ("https://ping.example.org/@/fail", "0f8fad5b-d9cb-469f-a165-70867728950e"),
            ("https://ci.example.org/job/app/build?token=@&cause=deploy", "short"),
            ("https://example.org?API_KEY=@", "x"),
            ("https://example.org/a?sp=r&sig=@#top", "Ab3dEf6hIj9kLm%2Bn="),
            ("https://example.org/@", "QWxhZGRpbjpvcGVuIHNlc2FtZQ=="),
            ("https://example.org/(known after apply)/@", "a1b2c3d4e5f6"),
        ] {
            let expected = template.replace('@', SECRET_PLACEHOLDER);
            assert_eq!(redact_tokens(&template.replace('@', token)), expected);
        }
        for url in [
            "http://a1b2c3d4e5f6a1b2.example.org:9200/logs-2026.12.30-000001/_settings?pretty=true",
            "https://example.org/api/v1/configurations/café?token=(known after apply)",
            "/srv/a1b2c3d4e5f6a1b2",
        ] {
            assert_eq!(redact_tokens(url), url);
        }
    }
}
