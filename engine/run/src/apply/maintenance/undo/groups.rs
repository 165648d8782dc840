//! Reverts the members of plays whose waves depend on their availability, by the same rule as an apply.

use super::HostUndo;
use super::histories::HostHistory;
use super::waves::{Stop, revert_together};
use crate::apply::run::Run;
use crate::apply::run::availability::{Group, GroupWave, Member, Next, Pace, out_of_service_hosts};
use crate::apply::task::own_tasks::report_unready;
use crate::vars::HostScope;
use futures::future::join_all;
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::{Diagnostic, Result};
use language::locks::read;
use plan::SerialBatch;
use plan::event::Event;
use protocol::wire::{Availability, Coverage, SurveyedUnit};
use std::collections::HashMap;

/// The recorded plays that share hosts. An undo reverts a host as a whole, so they form one group.
#[derive(Default)]
struct Cluster {
    plays: IndexSet<String>,
    members: IndexSet<String>,
    units: IndexSet<String>,
    budget: Option<usize>,
}

impl Cluster {
    fn limit_to(&mut self, budget: usize) {
        self.budget = Some(self.budget.map_or(budget, |other| other.min(budget)));
    }

    fn absorb(&mut self, other: Cluster) {
        self.plays.extend(other.plays);
        self.members.extend(other.members);
        self.units.extend(other.units);
        other.budget.into_iter().for_each(|budget| self.limit_to(budget));
    }
}

/// Returns the clusters of these hosts.
fn find_clusters(run: &Run, hosts: &[HostUndo<'_>]) -> Vec<Cluster> {
    let mut by_play: IndexMap<&str, Cluster> = IndexMap::new();
    for host in hosts {
        for group in host.rollout.groups.values() {
            let cluster = by_play.entry(&group.play).or_default();
            if cluster.plays.insert(group.play.clone()) {
                // The pattern may name a group that only the playbook creates.
                let selected =
                    read(&run.fleet.inventory).select(&group.pattern).unwrap_or_default();
                cluster
                    .members
                    .extend(selected.into_iter().filter(|name| !group.outsiders.contains(name)));
            }
            cluster.members.insert(host.history.host.clone());
            cluster.units.extend(group.units.iter().cloned());
            // Another play has paced this host too, and its size was not recorded.
            let is_own = |wave: &host::ledger::undo::Wave| {
                wave.throttle.is_none() && host.rollout.groups.contains_key(&wave.started)
            };
            cluster.limit_to(if host.rollout.waves.iter().all(is_own) { group.budget } else { 1 });
        }
    }
    let mut clusters: Vec<Cluster> = Vec::new();
    for mut cluster in by_play.into_values() {
        let overlapping: Vec<_> =
            clusters.extract_if(.., |other| !other.members.is_disjoint(&cluster.members)).collect();
        overlapping.into_iter().for_each(|other| cluster.absorb(other));
        clusters.push(cluster);
    }
    clusters
}

/// Reverts the hosts that belong to a cluster. Returns the others, and the reason if the undo must stop.
///
/// # Errors
/// The list of hosts that are out of service is invalid.
pub(super) async fn revert<'a>(
    run: &Run,
    mut hosts: Vec<HostUndo<'a>>,
    histories: &[HostHistory],
    unread_hosts: &[(&str, Diagnostic)],
) -> Result<(Vec<HostUndo<'a>>, Option<Stop>)> {
    let order: HashMap<String, usize> =
        hosts.iter().map(|host| host.history.host.clone()).zip(0..).collect();
    hosts.sort_by_key(|host| std::cmp::Reverse(host.rollout.waves.last().copied()));
    let mut groups = Vec::new();
    for cluster in find_clusters(run, &hosts) {
        let is_member = |host: &mut HostUndo<'_>| {
            host.is_rolling() && cluster.members.contains(&host.history.host)
        };
        let pending: IndexMap<String, HostUndo<'a>> =
            hosts.extract_if(.., is_member).map(|host| (host.history.host.clone(), host)).collect();
        groups.push((build_group(run, cluster, &pending, histories, unread_hosts).await?, pending));
    }
    let mut stop_reason = None;
    for (mut group, mut pending) in groups {
        while stop_reason.is_none() {
            stop_reason = match group.advance(run).await {
                Next::End => break,
                Next::Unready(members) => {
                    report_unready(run, members);
                    Some(Stop::Failure("the members did not become ready".to_owned()))
                }
                Next::Wave(wave) => {
                    let hosts =
                        wave.hosts.iter().filter_map(|host| pending.swap_remove(host)).collect();
                    revert_wave(run, &wave, hosts).await
                }
            };
        }
        let failure = Stop::Failure("it has failed".to_owned());
        pending.into_values().for_each(|host| stop_reason.as_ref().unwrap_or(&failure).hold(host));
    }
    hosts.sort_by_key(|host| order[&host.history.host]);
    Ok((hosts, stop_reason))
}

async fn build_group(
    run: &Run,
    cluster: Cluster,
    pending: &IndexMap<String, HostUndo<'_>>,
    histories: &[HostHistory],
    unread_hosts: &[(&str, Diagnostic)],
) -> Result<Group> {
    let names: IndexSet<&String> = pending.keys().chain(&cluster.members).collect();
    let scopes: Vec<HostScope> =
        names.iter().map(|host| HostScope::of_host(&run.fleet, host)).collect();
    let excluded = out_of_service_hosts(run, &scopes)?;
    let known: HashMap<&String, &HostHistory> = histories.iter().map(|it| (&it.host, it)).collect();
    let unit = |name: &String| SurveyedUnit {
        name: name.clone(),
        is_user_unit: false,
        should_run: Some(true),
        check: None,
    };
    let units: Vec<SurveyedUnit> = cluster.units.iter().map(unit).collect();
    let mut members: Vec<Member> = names
        .iter()
        .map(|host| Member::new(host, pending.contains_key(*host), Coverage::Borrowed))
        .collect();
    let mut reads = Vec::new();
    for member in &mut members {
        if excluded.contains(&member.host) {
            member.settle(Availability::OutOfService, "");
        } else if let Some((_, error)) = unread_hosts.iter().find(|(host, _)| *host == member.host)
        {
            member.settle(Availability::Unknown, &error.summary);
        } else if let Some(history) = known.get(&member.host) {
            add_logins(member, history, &units);
        } else {
            reads.push(read_logins(run, member, &units));
        }
    }
    join_all(reads).await;
    let budget = cluster.budget.unwrap_or(1);
    // What else an undo restarts is not known before it runs.
    let pace = Pace { sizes: vec![budget], budget, may_start_together: false };
    Ok(Group::new(members, pace, cluster.plays.into_iter().collect()))
}

/// Prepares the survey of a member that `--limit` excludes.
async fn read_logins(run: &Run, member: &mut Member, units: &[SurveyedUnit]) {
    match run.read_undo_history(&member.host).await {
        Ok(history) => add_logins(member, &history, units),
        Err(error) => member.settle(Availability::Unknown, &error.summary),
    }
}

fn add_logins(member: &mut Member, history: &HostHistory, units: &[SurveyedUnit]) {
    member.recorded_name.clone_from(&history.recorded_name);
    // Root is last, and runs the system units.
    let mut units = Some(units.to_vec());
    for login in history.logins().into_iter().rev() {
        member.logins.push((login.clone(), units.take().unwrap_or_default()));
    }
}

/// Returns the reason if the undo must stop.
async fn revert_wave(run: &Run, wave: &GroupWave, mut hosts: Vec<HostUndo<'_>>) -> Option<Stop> {
    run.observer.observe(&Event::PlayStarted {
        play: "undo".into(),
        hosts: wave.hosts.clone(),
        free: false,
        checks: !run.mode.is_apply(),
        wave: (wave.count > 1).then_some(SerialBatch {
            number: wave.number,
            of: wave.count,
            most_failed: Some(0.0),
        }),
    });
    if let Some(error) = wave.hosts.iter().find_map(|host| wave.require_room_for(host).err()) {
        let hint = error.hints.join("; ");
        hosts.into_iter().for_each(|host| host.hold_back(&error.summary, &hint));
        return Some(Stop::Failure("too many members are unavailable".to_owned()));
    }
    hosts.iter_mut().for_each(|host| host.wave = wave.settings(&host.history.host));
    revert_together(&mut hosts).await;
    let stop_reason = Stop::after(&hosts);
    hosts.into_iter().for_each(HostUndo::finish);
    stop_reason
}
