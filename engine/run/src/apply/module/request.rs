//! Sends a module call to a host. Every call takes the same steps, each in a file of its own:
//!
//! 1. `decision` evaluates the task's keywords, and decides whether the call changes the host.
//! 2. `building` turns those decisions into a request.
//! 3. `room` and `gate` limit what the request may change.
//! 4. `sending` sends it in the order of the host's tasks, and waits for the response.
//! 5. `recording` passes the result to the run's records, and to the rest of a plan.
//!
//! A task may be prepared before its turn, and then rolled back. Steps 1 to 3 can therefore run more
//! than once for one call, and must change nothing that cannot be changed twice.

mod building;
mod decision;
mod gate;
mod recording;
mod room;
mod sending;

pub(crate) use building::working_directory;
pub(super) use decision::only_reads_own_host;
pub(crate) use sending::too_early_error;

use super::check_mode::may_change_host;
use super::controller_files::{self, PossibleWrites};
use super::throttle::throttle_semaphore;
use super::{ContentDisplay, journal, live_output};
use crate::apply::context::TaskContext;
use crate::apply::run::connection_options::Target;
use crate::vars::HostScope;
use crate::vars::prediction::mark_depends_on_check_mode;
use host::traits::ModuleTraits;
use language::diagnostic::{Kind, Result};
use plan::event::Event;
use protocol::value::Map;
use protocol::wire::{JobSettings, JournalStep, Mode, Response};
use protocol::wire::{Permission, Status};

/// A call of a module by one task on one machine, without its arguments.
#[derive(Clone, Copy)]
struct ModuleCall<'a> {
    ctx: &'a TaskContext<'a>,
    scope: &'a HostScope,
    target: &'a Target,
    module: &'a str,
    traits: &'static ModuleTraits,
    /// Set if the module runs as an async job.
    job: Option<&'a JobSettings>,
}

/// Sends a module call to the host and waits for the response.
pub(crate) async fn send_request(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    module: &str,
    args: Map,
    display: &ContentDisplay,
) -> Result<Response> {
    super::wave_checks::note_call(ctx, scope, target, module, &args);
    let step = journal::build_step(ctx, scope, module, &args)?;
    let executes_in_plan =
        ctx.run.mode.predicts_apply() && target.user.is_some() && may_change_host(ctx, scope)?;
    let args_to_simulate = executes_in_plan.then(|| args.clone());
    match (
        send_with_journal_step(ctx, scope, target, module, args, display, step).await,
        args_to_simulate,
    ) {
        // An earlier task may create the user. Check mode would fail here, so the task is only
        // simulated.
        (Err(error), Some(args)) if error.kind == Kind::NoUser => {
            mark_depends_on_check_mode();
            Box::pin(send_with_journal_step(ctx, scope, target, module, args, display, None)).await
        }
        (response, _) => response,
    }
}

/// Sends a module call with the given journal entry (`None` for none), and returns the response
/// with secrets redacted.
pub(crate) async fn send_with_journal_step(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    module: &str,
    args: Map,
    display: &ContentDisplay,
    step: Option<Box<JournalStep>>,
) -> Result<Response> {
    let traits = playbook::controller_actions::traits(module);
    send_call(ModuleCall { ctx, scope, target, module, traits, job: None }, args, display, step)
        .await
}

/// Starts a module as an async job, and returns the job's first status.
pub(crate) async fn start_job(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    target: &Target,
    (module, args): (&str, Map),
    display: &ContentDisplay,
    job: &JobSettings,
) -> Result<Response> {
    let step = journal::build_job_step(ctx, scope, job, module, &args)?;
    let traits = playbook::controller_actions::traits(module);
    send_call(
        ModuleCall { ctx, scope, target, module, traits, job: Some(job) },
        args,
        display,
        step,
    )
    .await
}

async fn send_call(
    call: ModuleCall<'_>,
    args: Map,
    display: &ContentDisplay,
    step: Option<Box<JournalStep>>,
) -> Result<Response> {
    let ModuleCall { ctx, scope, target, module, .. } = call;
    let step = ctx.run.records.journal.reserve(step);
    report_escalation(ctx, target)?;
    let (decisions, settings) = call.decide(&args, display)?;
    // These two read the marks on secret arguments, which a request does not have.
    let may_plan_writes = !ctx.run.mode.is_apply()
        && matches!(
            decisions.mode,
            Mode::Plan { is_declared_read_only: false }
                | Mode::Check { is_declared_read_only: false }
        );
    let writes = if may_plan_writes { PossibleWrites::of(target, module, &args) } else { None };
    let reviewer = call.reviewer(&decisions, &args);
    let mut request = call.build_request(&decisions, settings, args, display, step.step())?;
    request.needs_no_lock = ctx.run.mode.is_apply()
        && !decisions.reach.host
        && target.connection.host != ctx.host
        && controller_files::is_controller(target);

    let must_not_change =
        ctx.batch.group_wave.is_some() && Box::pin(call.require_room(&decisions, &request)).await?;
    let throttle = throttle_semaphore(ctx, scope)?;
    let _throttle_permit =
        call.wait_until_ready(throttle.as_deref(), &request, reviewer.as_deref()).await?;
    let _package_prediction = call.offer_later_packages(&request);
    // The review depends on what the host's earlier tasks did, so it follows the waits.
    let gate = call.restrict(&decisions, reviewer, &mut request)?;
    if must_not_change {
        request.permission = Permission::ReadOnly;
    }
    let _live_output = live_output::follow(ctx, scope, &mut request, &decisions.redactor);
    let watched_call = call.watched_call(&decisions, &request);
    let mut result = call.send(&gate, request).await;

    if let Ok(response) = &mut result {
        if must_not_change && matches!(response.status, Status::Refused) {
            ctx.batch.require_room_for(ctx.host)?;
        }
        call.report_missing_handler(gate, response)?;
        call.predict_room(&decisions, response)?;
        call.record_resolutions(&decisions, response);
        call.record_baseline(watched_call, response).await;
    }
    call.record_attempt(&decisions, step, &result);
    if result.as_ref().is_ok_and(|response| !matches!(response.status, Status::Refused)) {
        Box::pin(journal::send_raw_steps(ctx)).await;
    }
    Ok(call.record_response(&decisions, writes, result?).await)
}

/// With `-vvv`, prints the privilege escalation command.
fn report_escalation(ctx: &TaskContext<'_>, target: &Target) -> Result<()> {
    if let Some(user) = target.user.as_ref().filter(|_| ctx.run.fleet.options.verbosity > 2) {
        let line = remote::escalation::Escalation::new(ctx.host, user)?.command_line();
        let text = format!("<{}> EXEC {line}", ctx.host);
        ctx.run.observer.observe(&Event::Message { host: ctx.host.to_string(), text });
    }
    Ok(())
}
