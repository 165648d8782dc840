//! Lets the items of a loop share their listings of the firewall: the state after one item is the state
//! before the next.

use crate::Host;
use crate::records::ledger::undo::observe::Observation;
use crate::records::ledger::undo::resource::Resource;
use std::time::{Duration, Instant};

/// A loop with pauses reads the rules again, since other programs change them too.
const MAX_AGE: Duration = Duration::from_millis(250);

/// The task of the latest recorded request, and the rules that it has left.
#[derive(Default)]
struct LastRules {
    task_place: Option<String>,
    listing: Option<(Resource, Observation, Instant)>,
}

/// Call this for each recorded request.
pub(in crate::records::ledger::undo::capture) fn begin_task(host: &mut Host, place: Option<&str>) {
    let last = host.memory.agent.get_or_default::<LastRules>();
    if place.is_none() || last.task_place.as_deref() != place {
        *last = LastRules { task_place: place.map(str::to_owned), listing: None };
    }
}

pub(super) fn keep(host: &mut Host, resource: &Resource, observation: Observation) {
    let listing = (resource.clone(), observation, Instant::now());
    host.memory.agent.get_or_default::<LastRules>().listing = Some(listing);
}

pub(super) fn take(host: &mut Host, resource: &Resource) -> Option<Observation> {
    let (listed, observation, time) = host.memory.agent.get_mut::<LastRules>()?.listing.take()?;
    (listed == *resource && time.elapsed() < MAX_AGE).then_some(observation)
}
