//! Answers the questions that change neither the host nor its plan.

use super::ModuleLookup;
use super::resolutions::Names;
use super::work::run_module;
use contract::module::Foresight;
use host::overlay::creators::HostObject;
use host::{Host, ModuleRun};
use protocol::change::{Action, Change, Field};
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wire::{Encoded, Inspection, Mode, Planning, RESULT_KIND, Request, Response, Status};
use std::time::Duration;

pub(super) fn answer(
    find: ModuleLookup,
    host: &mut Host,
    request: &Request,
    inspection: &Inspection,
    timeout: Option<Duration>,
) -> Response {
    if matches!(inspection, Inspection::PresentChanges | Inspection::Availability(_)) {
        return host.without_plan(|host| inspect(find, host, request, inspection, timeout));
    }
    inspect(find, host, request, inspection, timeout)
}

/// Returns the answer to [`Inspection::PresentChanges`] for a request that is being planned.
pub(super) fn present_changes(
    find: ModuleLookup,
    host: &mut Host,
    request: &Request,
    timeout: Option<Duration>,
) -> Option<Vec<Change>> {
    // The sandbox sees no planned change, so the answer of the request itself serves as the baseline.
    let unobserved = request.planning.observed_command.is_some().then(|| {
        let planning = Planning { observed_command: None, ..request.planning.clone() };
        Request { planning, ..request.clone() }
    });
    let request = unobserved.as_ref().unwrap_or(request);
    let response = answer(find, host, request, &Inspection::PresentChanges, timeout);
    matches!(response.status, Status::Done).then_some(response.changes)
}

fn inspect(
    find: ModuleLookup,
    host: &mut Host,
    request: &Request,
    inspection: &Inspection,
    timeout: Option<Duration>,
) -> Response {
    let is_about_present = matches!(inspection, Inspection::PresentChanges);
    let is_check_only = is_about_present || matches!(request.mode, Mode::Check { .. });
    host.begin_module_run(ModuleRun {
        is_live: matches!(inspection, Inspection::Availability(survey) if survey.waits),
        is_check_only,
        environment: request.process.environment.clone(),
        python_candidates: request.process.python_candidates.clone(),
        timeout,
        has_secrets: request.secrecy.has_secrets,
        // A running service keeps adding files to its directories.
        summarises_trees: is_about_present,
        is_recheck: is_about_present,
        observed_command: request.planning.observed_command.clone().filter(|_| is_about_present),
        ..ModuleRun::default()
    });
    if is_check_only {
        host.clear_overlay();
    }
    let (mut read_only_result, mut answer) = (None, None);
    let result = match inspection {
        Inspection::PresentChanges => {
            run_module(find, host, &request.module, &request.args).map(|outcome| {
                // The registry would link every module into the core agent.
                let only_reads =
                    find(&request.module).is_some_and(|it| it.foresight == Foresight::Reads);
                read_only_result = only_reads.then_some(outcome.returns);
                Outcome::new()
            })
        }
        Inspection::Availability(survey) => host.survey_units(survey).map(|found| {
            answer = Some(Encoded::new(&found));
            Outcome::new()
        }),
        Inspection::FindProgram(programs) => find_program(host, programs),
        Inspection::DryRun => {
            let plan = host.overlay().clone();
            let result = run_module(find, host, &request.module, &request.args);
            host.restore_plan(plan);
            result
        }
        Inspection::CheckProtection(changes) => {
            host.check_protection(&request.protection, changes).map(|()| Outcome::new())
        }
    };
    // A query's exit code is a part of its answer.
    let query_answer = answer_as_change(host);
    let result = if query_answer.is_some() { Ok(Outcome::new()) } else { result };
    let (mut changes, warnings) = (host.finish_module_run(), host.take_warnings());
    let names = Names::of(request).filter(|_| is_about_present);
    let resolutions = names.map(|it| it.resolve(host, &changes)).unwrap_or_default();
    if is_about_present {
        changes.extend(read_only_result.map(result_as_change).or(query_answer));
        changes.iter_mut().flat_map(|change| &mut change.fields).for_each(keep_only_old_value);
    }
    let response =
        Response { id: request.id, changes, warnings, answer, resolutions, ..Response::default() };
    match result {
        Ok(Outcome { returns, .. }) => Response { status: Status::Done, returns, ..response },
        Err(ModuleError::Failed(failure)) => {
            Response { status: Status::Failed(*failure), ..response }
        }
        Err(ModuleError::Unknown(reason)) => {
            Response { status: Status::Unknown(reason), ..response }
        }
    }
}

/// Returns a change whose old value stands for a read-only module's result. Reading a file alters its times.
fn result_as_change(returns: Map) -> Change {
    fn without_times(value: &Value) -> Value {
        match value.reveal() {
            Value::Map(entries) => {
                let kept = entries.iter().filter(|(key, _)| !key.to_string().ends_with("time"));
                kept.map(|(key, value)| (key.clone(), without_times(value))).collect::<Map>().into()
            }
            Value::List(items) => Value::list(items.iter().map(without_times).collect::<Vec<_>>()),
            other => other.clone(),
        }
    }
    let digest =
        formats::digest::content_hash(without_times(&returns.into()).to_string().as_bytes());
    digest_as_change(&digest)
}

/// Like `result_as_change`, for the command that the sandbox has just run.
pub(super) fn answer_as_change(host: &Host) -> Option<Change> {
    host.answer_digest().map(digest_as_change)
}

fn digest_as_change(digest: &str) -> Change {
    Change::new(Action::Update, RESULT_KIND, "").field("digest", digest, Value::Null)
}

/// The controller keeps these fields for all tasks and hosts, so long values become digests.
fn keep_only_old_value(field: &mut Field) {
    const MAX_VALUE_BYTES: usize = 64;
    field.after = Value::Null;
    let old_value = field.before.reveal_deep().to_string();
    if old_value.len() > MAX_VALUE_BYTES && field.before.first_unknown().is_none() {
        field.before = formats::digest::content_hash(old_value.as_bytes()).into();
    }
}

fn find_program(host: &mut Host, programs: &[String]) -> Result<Outcome, ModuleError> {
    let is_available = programs.iter().any(|program| {
        host.has_program(program) || host.pending_creator(HostObject::Program(program)).is_some()
    });
    if is_available { Ok(Outcome::new()) } else { Err(ModuleError::failed("not installed")) }
}
