//! Async jobs: the agent starts one, and a process of its own runs it.

use super::{RunRecords, failure_response, handle_request, run_module};
use crate::agent::contents::BundledContents;
use crate::agent::{ModuleLookup, OVERRUN_GRACE, panics};
use crate::registry;
use host::ledger::save_job_record;
use host::processes::background::Job;
use host::{Host, ModuleRun};
use protocol::outcome::{Failure, ModuleError};
use protocol::wire::{JobSettings, Request, Response, Status};
use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

/// Starts an async job in a detached process, and returns the response with its job ID.
pub(super) fn start(
    find: ModuleLookup,
    host: &mut Host,
    settings: JobSettings,
    request: Request,
    records: &RunRecords,
) -> Response {
    let mut response = Response { id: request.id, ..Response::default() };
    host.begin_module_run(ModuleRun {
        is_live: request.is_live(),
        environment: request.process.environment.clone(),
        python_candidates: request.process.python_candidates.clone(),
        has_secrets: request.secrecy.has_secrets,
        redacted_text: request.secrecy.redacted_content.clone(),
        task_id: request.recording.task_id.clone(),
        // The job itself might record its handlers only after they have run.
        notifications: request.notifications.clone(),
        ..ModuleRun::default()
    });
    let run = records.run_id().unwrap_or_default();
    let started = Job::new(host, settings, request, run).and_then(|job| {
        // The job's process cannot reach the controller, so its changes are checked before it starts.
        if host.is_restricted_to_review() {
            let (module, args) = (&job.request.module, &job.request.args);
            host.check_by_dry_run(module, |host| run_module(find, host, module, args))?;
        }
        host.persist_before_first_change();
        job.start(host)
    });
    response.notification_failure = host.take_notification_failure();
    match started {
        Ok(returns) => response.returns = returns,
        Err(ModuleError::Failed(failure)) => response.status = Status::Failed(*failure),
        Err(ModuleError::Unknown(why)) => response.status = Status::Unknown(why),
    }
    response
}

/// Runs the async job read from `input` and writes its results file. On timeout, it records the
/// timeout instead and exits the process.
///
/// # Errors
/// The job cannot be read, or its result cannot be written.
pub(in crate::agent) fn run(input: impl Read) -> io::Result<()> {
    let mut job = Job::receive(input)?;
    let mut host = Host::new(Box::new(BundledContents(std::mem::take(&mut job.contents))));
    job.restrict(&mut host);
    let (children, watchdog_job, timeout) =
        (host.children(), job.clone(), Duration::from_secs(job.timeout_seconds));
    let (timed_out, ended) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicBool::new(false)));
    let (watchdog_timed_out, watchdog_ended) = (Arc::clone(&timed_out), Arc::clone(&ended));
    thread::spawn(move || {
        thread::sleep(timeout);
        watchdog_timed_out.store(true, Ordering::SeqCst);
        if watchdog_ended.load(Ordering::SeqCst) {
            return;
        }
        children.shut_down();
        // There is nobody to report a write error to.
        let _ = watchdog_job.mark_timed_out();
        std::process::exit(1);
    });
    let _job_lock = job.lock_results_file()?;
    if panics::ABORTS_PROCESS {
        let (job, module) = (job.clone(), job.request.module.clone());
        panics::install_hook_for_all_threads(move |panic_message| {
            // There is nobody to report a write error to.
            let _ = job.finish(failure_response(
                0,
                panics::failure(&module, &panic_message),
                Vec::new(),
            ));
            std::process::exit(1);
        });
    }
    let mut records = RunRecords::default();
    let mut response =
        handle_request(registry::find, &mut host, job.request.clone(), None, &mut records);
    // Whoever sees that the job has finished must also find its record.
    let saved = records
        .ledger
        .take_last()
        .map(|declaration| save_job_record(&job.id, &job.run, declaration));
    if let Some(Err(why)) = saved {
        response.status = Status::Failed(Failure::new(format!(
            "the job has run, but could not be recorded: {why}"
        )));
    }
    ended.store(true, Ordering::SeqCst);
    if timed_out.load(Ordering::SeqCst) {
        // The other thread records the timeout and exits the process.
        thread::sleep(OVERRUN_GRACE);
    }
    job.finish(response)
}
