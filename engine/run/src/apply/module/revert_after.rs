//! `revert_after`: protects against changes that lock `engine` out. The host schedules a rollback
//! of the change, which runs unless `engine` logs in over a new connection and cancels it.

use crate::apply::context::TaskContext;
use crate::apply::run::connection_options::Target;
use crate::vars::HostScope;
use host::RollbackState;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::yaml::Data;
use plan::event::Event;
use protocol::wire::{Request, Response, RollbackTimer};
use std::time::{Duration, Instant};

/// The delay between connection attempts.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout for each attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(20);
/// How long to wait for a host to become reachable after its rollback is due.
const ROLLBACK_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns a task's rollback timer, from its own `revert_after`, an enclosing block's, or for a
/// handler the notifying task's. Returns `None` if it needs none.
pub(crate) fn rollback_timer(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
) -> Result<Option<RollbackTimer>> {
    let Some((value, node)) = ctx.effective_keyword("revert_after", scope)? else {
        let timer = ctx
            .handler_index
            .and_then(|number| ctx.run.progress.rollback_timer_of(ctx.host, number));
        return Ok(timer.map(|timer| RollbackTimer { repeats_command: true, ..timer }));
    };
    // A task that changes nothing needs no guard.
    if ctx.task.changed_when.as_ref().is_some_and(|node| matches!(node.data(), Data::Bool(false))) {
        return Ok(None);
    }
    let text = value.reveal().to_string();
    let Some(seconds) = parse_seconds(&text) else {
        let error = Diagnostic::input(format!("`revert_after` must be a duration, not `{text}`"))
            .at(node.place());
        return Err(Box::new(error.hint("write seconds or minutes: `60s`, `2m`")));
    };
    if let Some(background) = &ctx.task.background {
        return Err(Box::new(
            Diagnostic::input("`revert_after` cannot be used with an async task")
                .at(background.place()),
        ));
    }
    let location = node.place();
    let id = format!(
        "{} {}:{}:{}",
        ctx.run.records.started.id(),
        location.source.path().display(),
        location.line,
        location.column
    );
    Ok(Some(RollbackTimer { id, seconds, repeats_command: ctx.task_info.handler }))
}

/// Parses a positive duration such as `60`, `60s`, `2m` or `2min` into seconds.
fn parse_seconds(text: &str) -> Option<u64> {
    let text = text.trim();
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let factor = match unit.trim() {
        "" | "s" => 1,
        "m" | "min" => 60,
        _ => return None,
    };
    number.parse::<u64>().ok().filter(|n| *n > 0).and_then(|n| n.checked_mul(factor))
}

/// Sends a request under a rollback timer, and cancels the timer if a new connection to the host
/// succeeds. Fails if the host has rolled the change back or stays unreachable.
pub(crate) async fn run(
    ctx: &TaskContext<'_>,
    target: &Target,
    request: Request,
    timer: &RollbackTimer,
) -> Result<Response> {
    let (remotes, user) = (&ctx.run.remotes, target.user.as_ref());
    let revert_delay = Duration::from_secs(timer.seconds);
    let new_connection = target.connection.with_own_master();
    let check_timer = async |disarm: bool| {
        let state = tokio::time::timeout(
            ATTEMPT_TIMEOUT,
            remotes.rollback_timer_state(&new_connection, user, &timer.id, disarm),
        )
        .await;
        // Each check needs a new connection, unless the host is the controller.
        if new_connection != target.connection {
            remotes.reset(&new_connection).await;
        }
        state.ok().and_then(Result::ok)
    };
    let mut pending_response = Box::pin(remotes.run_request(&target.connection, user, request));
    let first_response = loop {
        // If the change has cut the connection, neither a response nor an error may ever arrive.
        match tokio::time::timeout(revert_delay, &mut pending_response).await {
            Ok(Ok(response)) if !response.is_guarded => return Ok(response),
            Ok(Ok(response)) => break Some(response),
            Ok(Err(error)) if error.kind != Kind::Unreachable => return Err(error),
            Ok(Err(_)) => break None,
            // If a new connection succeeds, the change is just slow, so keep waiting.
            Err(_) => match check_timer(false).await {
                Some(RollbackState::PutBack(restored)) => {
                    return Err(rolled_back_error(ctx, timer, &restored));
                }
                Some(_) => {}
                None => break None,
            },
        }
    };
    drop(pending_response);
    let started_at = Instant::now();
    if let Some(response) = first_response {
        while started_at.elapsed() < revert_delay {
            match check_timer(true).await {
                Some(RollbackState::PutBack(restored)) => {
                    return Err(rolled_back_error(ctx, timer, &restored));
                }
                Some(_) => return Ok(response),
                None => tokio::time::sleep(RETRY_INTERVAL).await,
            }
        }
    }
    let text = format!(
        "has not responded since the change; it rolls the change back after {} s",
        timer.seconds
    );
    ctx.run.observer.observe(&Event::Message { host: ctx.host.to_string(), text });
    // The old connection may hang.
    let _ = tokio::time::timeout(ATTEMPT_TIMEOUT, remotes.reset(&target.connection)).await;
    while started_at.elapsed() < revert_delay + ROLLBACK_TIMEOUT {
        match check_timer(false).await {
            Some(RollbackState::PutBack(restored)) => {
                return Err(rolled_back_error(ctx, timer, &restored));
            }
            _ => tokio::time::sleep(RETRY_INTERVAL).await,
        }
    }
    let error = Diagnostic::new(
        Kind::Unreachable,
        format!("{} has been unreachable since the change", ctx.host),
    );
    let error = error.note(format!("it was due to roll the change back after {} s", timer.seconds));
    Err(Box::new(error.hint(
        "the backup and the restore script `put-back` are under /var/lib/engine/guards on the host",
    )))
}

/// Returns the error for a host that could not be reached in time and rolled back `restored`.
fn rolled_back_error(
    ctx: &TaskContext<'_>,
    timer: &RollbackTimer,
    restored: &[String],
) -> Box<Diagnostic> {
    let summary = format!(
        "{} accepted no new connection within {} s of the change, and rolled it back",
        ctx.host, timer.seconds
    );
    let error = restored
        .iter()
        .fold(Diagnostic::new(Kind::Failed, summary).at(&ctx.task.place), |error, restored| {
            error.note(format!("restored: {restored}"))
        });
    Box::new(error.hint("check that the change allows SSH connections from the controller, or connections from an outbound-only host to the message bus"))
}

#[cfg(test)]
mod tests {
    use crate::apply::module::revert_after::parse_seconds;

    #[test]
    fn durations() {
        for (text, expected) in [
            ("60s", Some(60)),
            ("45", Some(45)),
            ("2m", Some(120)),
            ("0", None),
            ("1h", None),
            ("s", None),
            ("", None),
        ] {
            assert_eq!(parse_seconds(text), expected, "{text}");
        }
        assert_eq!(parse_seconds("999999999999999999m"), None);
    }
}
