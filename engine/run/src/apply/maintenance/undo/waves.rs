//! Reverts a rolling update in the waves in which it was applied, starting with the last.

use super::HostUndo;
use super::health::{Health, Member};
use super::histories::HostHistory;
use crate::apply::run::Run;
use crate::apply::run::grouped_warnings::format_host_list;
use crate::apply::run::records::undo::UndoScope;
use crate::apply::task::own_tasks::{recorded_task_info, report_result};
use crate::apply::task::statistics;
use futures::future::join_all;
use host::ledger::undo::Wave;
use indexmap::{IndexMap, IndexSet};
use language::diagnostic::Diagnostic;
use plan::SerialBatch;
use plan::event::{Event, Status, TaskResult};
use std::collections::BTreeMap;
use std::time::Duration;

const REPAIR_HINT: &str = "repair that host, and run `engine undo` again; excluding it with `--limit` can cost a cluster its quorum";
/// How long a restarted service without a check must keep running.
const SETTLING_TIME: Duration = Duration::from_secs(2);

/// A recorded wait may include a prompt.
const MAX_PAUSE: Duration = Duration::from_secs(300);

/// In a larger fleet, only the last wave is checked again, so that the queries grow linearly.
const MAX_HOSTS_CHECKED_PER_WAVE: usize = 32;

/// Why the remaining waves are not reverted.
pub(super) enum Stop {
    Failure(String),
    /// The user must do the checks with these names first.
    ManualChecks(IndexSet<String>),
}

impl Stop {
    /// Returns why the undo must not continue after this wave.
    pub(super) fn after(wave: &[HostUndo<'_>]) -> Option<Stop> {
        if let Some(host) =
            wave.iter().find(|host| host.run.mode.is_apply() && host.has_stopped_early())
        {
            return Some(Stop::Failure(format!("the undo has failed on {}", host.history.host)));
        }
        let waiting = wave.iter().filter(|host| !host.undo.options.continues_unchecked);
        let names: IndexSet<String> =
            waiting.flat_map(|host| host.checks.unrepeatable.clone()).collect();
        (!names.is_empty()).then_some(Stop::ManualChecks(names))
    }

    /// Leaves a host unchanged, and reports why.
    pub(super) fn hold(&self, mut host: HostUndo<'_>) {
        match self {
            Stop::Failure(reason) => host.hold_back(reason, REPAIR_HINT),
            Stop::ManualChecks(names) => {
                let names = Vec::from_iter(names.clone()).join("`, `");
                let reason = format!(
                    "the undo cannot repeat `{names}`; check the first wave yourself, and then run `engine undo --continue`"
                );
                host.not_undone.entry(reason).or_default().insert("everything".to_owned());
                host.finish();
            }
        }
    }
}

/// Reverts `hosts`, unless an earlier wave has given a reason to stop. `peers` have nothing to revert, but may run the same services.
pub(super) async fn revert<'a>(
    run: &Run,
    undo: &UndoScope,
    (hosts, mut stop_reason): (Vec<HostUndo<'a>>, Option<Stop>),
    peers: Vec<&'a HostHistory>,
    mut unread_hosts: &[(&'a str, Diagnostic)],
) {
    let is_rolling = hosts.iter().any(HostUndo::is_rolling);

    let (mut health, mut fleet) = (Health::default(), members(&hosts));
    if is_rolling || hosts.len() > 1 && !run.mode.is_apply() {
        health.refresh(run, &fleet).await;
    }
    if is_rolling && health.has_services() {
        fleet.extend(peers.into_iter().map(|peer| (peer, &[][..])));
        health.refresh(run, &fleet).await;
        unread_hosts.iter().for_each(|(host, why)| health.mark_unknown(host, why.summary.clone()));
    }
    // With `--continue`, only time stands in for the other checks. Start-up times vary.
    let longest_ms = hosts.iter().map(|host| host.checks.unrepeatable_ms).max().unwrap_or(0);
    let pause = Duration::from_millis(longest_ms.saturating_mul(2)).min(MAX_PAUSE);
    let waves = split_into_waves(hosts, &health);
    let (count, mut warnings) = (waves.len(), IndexSet::new());
    for (number, mut wave) in (1..).zip(waves) {
        if let Some(stop @ Stop::ManualChecks(_)) = &stop_reason
            && unread_hosts.is_empty()
        {
            wave.into_iter().for_each(|host| stop.hold(host));
            continue;
        }
        let names: Vec<&str> = wave.iter().map(|host| host.history.host.as_str()).collect();
        let unread_hosts = std::mem::take(&mut unread_hosts);
        let listed = names.iter().chain(unread_hosts.iter().map(|(host, _)| host));
        run.observer.observe(&Event::PlayStarted {
            play: "undo".into(),
            hosts: listed.map(|host| (*host).to_owned()).collect(),
            free: false,
            checks: !run.mode.is_apply(),
            wave: (count > 1).then_some(SerialBatch { number, of: count, most_failed: Some(0.0) }),
        });
        for (host, error) in unread_hosts {
            run.report_unread_ledger(host, error);
            undo.not_undone.add(host, "everything: its undo data could not be read".to_owned());
        }
        let is_guarded = wave.iter().any(HostUndo::is_rolling);
        let objection = health.objection(&names).filter(|_| is_guarded);
        if run.mode.is_apply() {
            stop_reason = stop_reason.or_else(|| objection.clone().map(Stop::Failure));
        }
        if let Some(stop) = stop_reason.as_ref().filter(|_| !run.is_stopped()) {
            wave.into_iter().for_each(|host| stop.hold(host));
            continue;
        }
        revert_together(&mut wave).await;
        let has_changed = wave.iter().any(|host| host.has_changed);
        let pauses = number < count && wave.iter().any(|host| host.has_changed_service);
        let is_checked = wave.iter().all(|host| !host.checks.repeatable.is_empty());
        if !run.mode.is_apply() {
            warnings.extend(objection.filter(|_| has_changed).map(outage_warning));

            warnings.extend(simultaneous_restart_warnings(&wave, &health));
        }
        stop_reason = Stop::after(&wave);
        let reverted = members(&wave);
        wave.into_iter().for_each(HostUndo::finish);
        if run.mode.is_apply() && pauses && stop_reason.is_none() {
            super::checks::wait(run, if is_checked { pause } else { pause.max(SETTLING_TIME) })
                .await;
            let is_small = fleet.len() <= MAX_HOSTS_CHECKED_PER_WAVE;
            health.refresh(run, if is_small { &fleet } else { &reverted }).await;
        }
    }
    warnings.into_iter().for_each(|text| run.warn(Diagnostic::input(text)));
}

/// Reverts the hosts of one wave, and then repeats their checks, which may need all of them.
pub(super) async fn revert_together(wave: &mut [HostUndo<'_>]) {
    let mut steps = Vec::new();
    for host in wave.iter_mut() {
        steps.push(host.run_steps());
    }
    join_all(steps).await;
    let mut checks = Vec::new();
    for host in wave {
        checks.push(host.repeat_checks());
    }
    join_all(checks).await;
}

fn members<'a>(hosts: &[HostUndo<'a>]) -> Vec<Member<'a>> {
    hosts.iter().map(|host| (host.history, host.run_ids)).collect()
}

/// Groups the hosts that the runs have always changed together. Returns at least one wave.
fn split_into_waves<'a>(hosts: Vec<HostUndo<'a>>, health: &Health<'_>) -> Vec<Vec<HostUndo<'a>>> {
    let is_rolling = hosts.iter().any(HostUndo::is_rolling);
    let mut groups: BTreeMap<(usize, Vec<Wave>), Vec<HostUndo<'a>>> = BTreeMap::new();
    let mut out_of_service = Vec::new();
    for host in hosts {
        let name = &host.history.host;
        let down_count = if is_rolling { health.down_count(name) } else { 0 };
        // These hosts have nothing to lose, and a member may be unable to start without the others.
        if down_count > 0 && health.to_restart(name).is_empty() {
            out_of_service.push(host);
        } else {
            let newest_first = host.rollout.waves.iter().rev().copied().collect();
            groups.entry((down_count, newest_first)).or_default().push(host);
        }
    }
    let mut waves = Vec::new();
    if !out_of_service.is_empty() || groups.is_empty() {
        waves.push(out_of_service);
    }
    for ((_, recorded), mut hosts) in groups.into_iter().rev() {
        let limit = recorded.iter().filter_map(|wave| wave.throttle).min().unwrap_or(usize::MAX);
        while !hosts.is_empty() {
            waves.push(hosts.split_off(hosts.len().saturating_sub(limit.max(1))));
        }
    }
    waves
}

fn outage_warning(objection: String) -> String {
    format!(
        "{objection}; unless it recovers, the undo stops before it restarts that service elsewhere"
    )
}

/// A playbook can also order its restarts with conditions or separate plays, which leave no waves.
fn simultaneous_restart_warnings(wave: &[HostUndo<'_>], health: &Health<'_>) -> Vec<String> {
    let mut hosts_by_service: IndexMap<&str, Vec<String>> = IndexMap::new();
    for host in wave.iter().filter(|host| host.has_changed_service) {
        for service in health.to_restart(&host.history.host) {
            hosts_by_service.entry(service.name()).or_default().push(host.history.host.clone());
        }
    }
    hosts_by_service.retain(|_, hosts| hosts.len() > 1);
    let describe = |(service, hosts): (&str, Vec<String>)| {
        let hosts = format_host_list(&hosts);
        format!(
            "{service} restarts on {hosts} at the same time; to avoid that, undo them separately with `--limit`"
        )
    };
    hosts_by_service.into_iter().map(describe).collect()
}

impl HostUndo<'_> {
    pub(super) fn is_rolling(&self) -> bool {
        !self.rollout.waves.is_empty()
    }

    pub(super) fn has_stopped_early(&self) -> bool {
        self.has_failed
            || self.exit_reason.is_some()
            || self.run.progress.exit_reason(&self.history.host).is_some()
    }

    /// Fails the host without changing it.
    pub(super) fn hold_back(mut self, reason: &str, hint: &str) {
        let (run, host, name) = (self.run, &self.history.host, "check the other hosts");
        let task = recorded_task_info(name, "undo", "undo", name, false);
        let result = TaskResult {
            hint: Some(hint.to_owned()),
            ..TaskResult::without_changes(Status::Failed, Some(reason.to_owned()))
        };
        statistics::count_result(run, host, &task.module, &result);
        report_result(run, task, host, result);
        self.not_undone.entry(reason.to_owned()).or_default().insert("everything".to_owned());
        self.has_failed = true;
        self.finish();
    }
}
