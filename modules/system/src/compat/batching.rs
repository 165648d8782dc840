//! Collects the packages of queued tasks, for an agent whose queue holds the released messages.

use crate::packages::queued_installs;
use host::Host;
use protocol::messages::{Request, ToAgent};
use std::collections::VecDeque;
use std::sync::mpsc::Receiver;

/// If a planned task installs new packages, waits for the requests in flight, so that all their
/// packages are resolved at once. Returns true if it waited.
pub fn wait_for_queued_installs(
    request: &Request,
    host: &mut Host,
    queue: &mut VecDeque<ToAgent>,
    jobs: &Receiver<ToAgent>,
) -> bool {
    let should_wait = queued_installs::benefits_from_waiting(&request.clone().into(), host);
    if should_wait {
        queued_installs::receive_requests(queue, jobs, |job| matches!(job, ToAgent::Run(_)));
    }
    should_wait
}

/// Returns the packages that queued tasks install with the same options as this one.
pub fn queued_packages(request: &Request, queue: &VecDeque<ToAgent>) -> Vec<String> {
    let queue = queue.iter().cloned().map(Into::into).collect();
    queued_installs::queued_packages(&request.clone().into(), &queue)
}
