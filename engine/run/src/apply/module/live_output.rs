//! Asks an agent for the output of a task's running programs, and passes it on without secrets.

use crate::apply::context::TaskContext;
use crate::apply::run::redaction::Redactor;
use crate::vars::HostScope;
use language::locks::read;
use language::vault::REDACTED;
use plan::event::{Notice, ShownOutput};
use protocol::wire::{LiveOutput, Request};
use remote::OutputReceiver;
use std::sync::Arc;

/// The hosts of a run share this size for each round of messages.
const MAX_BYTES_OF_ALL_HOSTS: usize = 1 << 20;
const MIN_BYTES_PER_HOST: usize = 512;
const MAX_BYTES_PER_HOST: usize = 64 << 10;

/// Makes the agent report the request's output, unless nobody shows it or it may be secret as a whole.
pub(super) fn follow(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    request: &mut Request,
    redactor: &Arc<Redactor>,
) -> Option<OutputReceiver> {
    let traits = modules::registry::traits(&request.module);
    if !request.is_live() || traits.only_touches_files || scope.hidden || redactor.hides_output() {
        return None;
    }
    let shown = ctx.run.observer.shown_output()?;
    let share = MAX_BYTES_OF_ALL_HOSTS / read(&ctx.run.fleet.inventory).hosts.len().max(1);
    request.process.live_output = Some(LiveOutput {
        includes_all_programs: traits.only_runs_program && traits.starts_process,
        is_latest_only: shown == ShownOutput::LatestLine,
        max_bytes: share.clamp(MIN_BYTES_PER_HOST, MAX_BYTES_PER_HOST),
    });
    let (run, host, redactor) = (ctx.run.clone(), ctx.host.to_owned(), redactor.clone());
    Some(ctx.run.remotes.receive_output(request.id, move |mut output| {
        for line in &mut output.lines {
            // A terminal shows these lines without `-v`, so the secrets of other hosts count too.
            let is_secret = run.templates.vault().is_secret_output(line);
            let shown = if is_secret { REDACTED.into() } else { redactor.shown_line(line) };
            *line = run.templates.vault().mask_loaded_values(&shown);
        }
        run.observer.notice(&Notice::Output { host: host.clone(), output });
    }))
}
