//! Answers the questions that the controller asks before it runs the original of a built-in module.

use super::ModuleLookup;
use super::work::run_module;
use host::Host;
use host::overlay::creators::HostObject;
use protocol::messages::{Response, Status};
use protocol::outcome::{ModuleError, Outcome};
use protocol::wire::{Inspection, Mode, Request};
use std::time::Duration;

pub(super) fn answer(
    find: ModuleLookup,
    host: &mut Host,
    request: &Request,
    inspection: &Inspection,
    timeout: Option<Duration>,
) -> Response {
    host.begin_module_run(false, request.process.environment.clone());
    host.set_python_candidates(request.process.python_candidates.clone());
    host.secret = request.secrecy.has_secrets;
    if let Some(timeout) = timeout {
        host.set_timeout(timeout);
    }
    if matches!(request.mode, Mode::Check { .. }) {
        host.enter_check_mode();
    }
    let result = match inspection {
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
    let (changes, warnings) = (host.finish_module_run(), host.take_warnings());
    let response = Response { id: request.id, changes, warnings, ..Response::default() };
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

fn find_program(host: &mut Host, programs: &[String]) -> Result<Outcome, ModuleError> {
    let is_available = programs.iter().any(|program| {
        host.has_program(program) || host.pending_creator(HostObject::Program(program)).is_some()
    });
    if is_available { Ok(Outcome::new()) } else { Err(ModuleError::failed("not installed")) }
}
