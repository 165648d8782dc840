//! Hands out the batches of a play: Ansible's, unless the availability of its members decides them.

use super::checked_units::PlayUnits;
use super::hosts::{batch_sizes, split_into_batches};
use crate::apply::run::Run;
use crate::apply::run::availability::{Group, GroupWave, Next, Pace, out_of_service_hosts};
use crate::apply::task::own_tasks::report_unready;
use host::ledger::undo::WaveGroup;
use host::services::systemd::full_unit_name;
use language::diagnostic::Result;
use language::locks::read;
use language::template::Scope;
use language::yaml::Node;
use protocol::wire::Availability;
use std::collections::HashSet;
use std::sync::Arc;

pub(super) struct NextBatch {
    pub(super) hosts: Vec<String>,
    /// Starts at 1.
    pub(super) number: usize,
    pub(super) count: usize,
    pub(super) group_wave: Option<GroupWave>,
}

pub(super) enum Batches {
    Fixed {
        remaining: std::vec::IntoIter<Vec<String>>,
        count: usize,
    },
    /// `record` lacks what differs by host and wave.
    Surveyed {
        group: Box<Group>,
        record: WaveGroup,
    },
}

impl Batches {
    pub(super) fn fixed(
        run: &Run,
        serial: Option<&Node>,
        hosts: &[String],
        scope: &Arc<dyn Scope>,
    ) -> Result<Batches> {
        let batches = split_into_batches(run, serial, hosts, scope)?;
        Ok(Batches::Fixed { count: batches.len(), remaining: batches.into_iter() })
    }

    /// `hosts` are those that the run selects from the play's `pattern`.
    pub(super) fn surveyed(
        run: &Run,
        units: &PlayUnits,
        (pattern, hosts): (&str, &[String]),
        serial: Option<&Node>,
        scope: &Arc<dyn Scope>,
    ) -> Result<Batches> {
        let selected: HashSet<&String> = hosts.iter().collect();
        let mut others = read(&run.fleet.inventory).select(pattern)?;
        let allowed = run.options.allowed_hosts.as_ref();
        others.retain(|host| {
            !selected.contains(host) && allowed.is_none_or(|allowed| allowed.contains(host))
        });
        let all = || hosts.iter().chain(&others);
        let scopes: Vec<_> = all().map(|host| units.scope_of_play(run, host)).collect();
        let excluded = out_of_service_hosts(run, &scopes)?;
        let mut members = Vec::new();
        for host in all() {
            let mut member = units.member(run, host, selected.contains(host));
            if excluded.contains(host) {
                member.settle(Availability::OutOfService, "");
            }
            members.push(member);
        }
        // A percentage is a pace among the selected hosts, but a share of the whole cluster.
        let budget = batch_sizes(run, serial, members.len(), scope)?.into_iter().max().unwrap_or(1);
        let sizes = batch_sizes(run, serial, hosts.len(), scope)?;
        let pace = Pace { sizes, budget, may_start_together: units.may_start_together() };
        let play = run.records.source.stage(&hosts[0]).map(|stage| stage.play).unwrap_or_default();
        let group = Box::new(Group::new(members, pace, vec![play.clone()]));
        let record = WaveGroup {
            play,
            pattern: pattern.to_owned(),
            outsiders: Vec::new(),
            budget,
            units: Vec::new(),
        };
        Ok(Batches::Surveyed { group, record })
    }

    /// Call this until it returns `None`, which also awaits the members that are still starting.
    pub(super) async fn next(&mut self, run: &Run) -> Option<NextBatch> {
        match self {
            Batches::Fixed { remaining, count } => {
                let hosts = remaining.next()?;
                Some(NextBatch {
                    hosts,
                    number: *count - remaining.len(),
                    count: *count,
                    group_wave: None,
                })
            }
            Batches::Surveyed { group, record } => loop {
                match Box::pin(group.advance(run)).await {
                    Next::End => return None,
                    Next::Unready(members) => report_unready(run, members),
                    Next::Wave(mut wave) => {
                        add_undo_groups(&mut wave, group, record);
                        let (hosts, number, count) = (wave.hosts.clone(), wave.number, wave.count);
                        return Some(NextBatch { hosts, number, count, group_wave: Some(*wave) });
                    }
                }
            },
        }
    }

    /// Ends the play early. Returns the hosts that have had no batch.
    pub(super) fn take_remaining(&mut self) -> Vec<String> {
        match self {
            Batches::Fixed { remaining, .. } => remaining.flatten().collect(),
            Batches::Surveyed { group, .. } => group.take_pending(),
        }
    }
}

fn add_undo_groups(wave: &mut GroupWave, group: &Group, record: &WaveGroup) {
    let is_outside = |state| matches!(state, Availability::Outside | Availability::PossiblyNew);
    let outsiders = group.members().iter().filter(|member| is_outside(member.state));
    let outsiders: Vec<String> = outsiders.map(|member| member.host.clone()).collect();
    let hosts: HashSet<&String> = wave.hosts.iter().collect();
    for member in group.members().iter().filter(|member| hosts.contains(&member.host)) {
        let units =
            member.logins.iter().flat_map(|(_, units)| units).filter(|unit| !unit.is_user_unit);
        let units = units.map(|unit| full_unit_name(&unit.name)).collect();
        let record = WaveGroup { outsiders: outsiders.clone(), units, ..record.clone() };
        wave.undo_groups.insert(member.host.clone(), record);
    }
}
