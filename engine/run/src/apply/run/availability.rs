//! Waves that know their cluster. In a play with `serial` whose units have readiness checks, the members'
//! availability decides the waves. An apply and an undo both use [`Group`].

mod choice;
mod survey;

pub(crate) use choice::Pace;
pub(crate) use survey::{Member, out_of_service_hosts};

use super::Run;
use super::grouped_warnings::format_host_list;
use choice::{Candidate, Choice, Phase};
use futures::future::join_all;
use host::ledger::undo::WaveGroup;
use language::diagnostic::{Diagnostic, Kind, Result};
use protocol::wire::{Availability, WaveSettings};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::{Duration, Instant};
use survey::OUT_OF_SERVICE;

/// Between waves, this many members are surveyed in turn besides those in doubt, so that the number of
/// queries grows linearly with the group.
const SAMPLE_SIZE: usize = 32;

/// How long the survivors of an outage may take to recover once the stopped members are back.
const RECOVERY_TIME: Duration = Duration::from_secs(20);

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The number of members whose reasons a refusal lists.
const MAX_LISTED_REASONS: usize = 5;

/// The members of a play, and the progress of its waves.
pub(crate) struct Group {
    /// Those that take part come first, in their order.
    members: Vec<Member>,
    pace: Pace,
    /// The plays whose recorded units make a host a member.
    plays: Vec<String>,
    previous: Option<Choice>,
    /// The members that have been changed without waiting for them.
    deferred: Vec<usize>,
    wave_count: usize,
    /// The states from which `expected_waves` was computed, advanced by the waves since.
    expected: Vec<Candidate>,
    expected_waves: usize,
    sample_start: usize,
}

/// One wave of a [`Group`].
pub(crate) struct GroupWave {
    pub(crate) hosts: Vec<String>,
    pub(crate) number: usize,
    /// The number of waves that the play is expected to have.
    pub(crate) count: usize,
    settings: HashMap<String, WaveSettings>,
    /// The hosts that must not change, with the reason.
    refusal: Option<(HashSet<String>, Diagnostic)>,
    /// What the undo data of each host keeps. Empty in an undo, which passes on what it has read.
    pub(crate) undo_groups: HashMap<String, WaveGroup>,
}

/// What [`Group::advance`] has found.
pub(crate) enum Next {
    Wave(Box<GroupWave>),
    /// These members did not become ready, each for this reason.
    Unready(Vec<(String, String)>),
    End,
}

impl GroupWave {
    pub(crate) fn settings(&self, host: &str) -> Option<Box<WaveSettings>> {
        self.settings.get(host).cloned().map(Box::new)
    }

    /// Fails if changing the host would take more members out of service than the play allows.
    pub(crate) fn require_room_for(&self, host: &str) -> Result<()> {
        match &self.refusal {
            Some((hosts, error)) if hosts.contains(host) => Err(Box::new(error.clone())),
            _ => Ok(()),
        }
    }
}

impl Group {
    pub(crate) fn new(members: Vec<Member>, pace: Pace, plays: Vec<String>) -> Group {
        Group {
            members,
            pace,
            plays,
            previous: None,
            deferred: Vec::new(),
            wave_count: 0,
            expected: Vec::new(),
            expected_waves: 0,
            sample_start: 0,
        }
    }

    pub(crate) fn members(&self) -> &[Member] {
        &self.members
    }

    /// Returns the hosts that no wave has had, and gives them none.
    pub(crate) fn take_pending(&mut self) -> Vec<String> {
        let pending = self.members.iter_mut().filter_map(|member| {
            std::mem::take(&mut member.is_pending).then(|| member.host.clone())
        });
        pending.collect()
    }

    /// Surveys the members, waits for those that are due, and chooses the next wave.
    pub(crate) async fn advance(&mut self, run: &Run) -> Next {
        if !run.is_stopped() && self.members.iter().any(|member| member.is_pending) {
            self.refresh(run).await;
        }
        let mut choice = self.choose(run);
        let is_due = choice.as_ref().is_none_or(|choice| !choice.is_group_down);
        if is_due && !self.deferred.is_empty() && !run.is_stopped() {
            let unready = self.await_deferred(run).await;
            if !unready.is_empty() {
                return Next::Unready(unready);
            }
            if choice.is_some() {
                self.survey(run, self.members_in_doubt()).await;
                choice = self.choose(run);
            }
        }
        choice.map_or(Next::End, |choice| Next::Wave(Box::new(self.begin(run, choice))))
    }

    /// Brings the states up to date. A plan surveys once, and then assumes that each wave succeeds.
    async fn refresh(&mut self, run: &Run) {
        let Some(previous) = self.previous.clone() else {
            return self.survey(run, (0..self.members.len()).collect()).await;
        };
        if !run.mode.is_apply() {
            for index in previous.members {
                let member = &mut self.members[index];
                if run.progress.exit_reason(&member.host).is_none() {
                    member.state = choice::after_wave(member.state);
                }
            }
            return;
        }
        let mut selected = self.members_in_doubt();
        let count = self.members.len();
        selected.extend((0..SAMPLE_SIZE.min(count)).map(|it| (self.sample_start + it) % count));
        self.sample_start += SAMPLE_SIZE;
        selected.extend(self.choose(run).into_iter().flat_map(|next| next.members));
        self.survey(run, selected).await;

        let started = Instant::now();
        while previous.phase == Phase::Start
            && self
                .choose(run)
                .is_some_and(|next| next.phase == Phase::Restart && next.is_group_down)
            && started.elapsed() < RECOVERY_TIME
            && !run.is_stopped()
        {
            tokio::time::sleep(POLL_INTERVAL).await;
            self.survey(run, self.members_in_doubt()).await;
        }
    }

    /// Returns the last wave, and members that were unavailable. New ones stay so until their own wave.
    fn members_in_doubt(&self) -> BTreeSet<usize> {
        let is_in_doubt = |member: &Member| {
            let awaits_wave = member.state == Availability::New && member.is_pending;
            choice::is_unavailable(member.state) && !awaits_wave
        };
        let count = self.members.len();
        let in_turn = (0..count).map(|index| (self.sample_start + index) % count);
        let in_doubt = in_turn.filter(|index| is_in_doubt(&self.members[*index]));
        let last_wave = self.previous.iter().flat_map(|choice| choice.members.iter().copied());
        // When a group recovers, all of its members do, and their old states would use up the budget.
        let was_down = self.previous.as_ref().is_some_and(|choice| choice.is_group_down);
        let limit = if was_down && self.has_ready_member() { count } else { SAMPLE_SIZE };
        in_doubt.take(limit).chain(last_wave).collect()
    }

    fn has_ready_member(&self) -> bool {
        self.members.iter().any(|member| member.state == Availability::Ready)
    }

    async fn survey(&mut self, run: &Run, selected: BTreeSet<usize>) {
        let members = self.members.iter_mut().enumerate();
        let mut surveys = Vec::new();
        for (_, member) in members.filter(|(index, _)| selected.contains(index)) {
            surveys.push(member.survey(run, &self.plays, false));
        }
        join_all(surveys).await;
    }

    /// Waits for the deferred members together. Returns those that do not become ready.
    async fn await_deferred(&mut self, run: &Run) -> Vec<(String, String)> {
        let mut deferred: BTreeSet<usize> =
            std::mem::take(&mut self.deferred).into_iter().collect();
        deferred.retain(|index| run.progress.exit_reason(&self.members[*index].host).is_none());
        let members = self.members.iter_mut().enumerate();
        let mut surveys = Vec::new();
        for (_, member) in members.filter(|(index, _)| deferred.contains(index)) {
            surveys.push(member.survey(run, &self.plays, true));
        }
        join_all(surveys).await;
        let members = deferred.iter().map(|index| &self.members[*index]);
        let unready = members.filter(|member| member.has_failed_to_become_ready());
        unready.map(|member| (member.host.clone(), member.reason.clone())).collect()
    }

    fn candidates(&self, run: &Run) -> Vec<Candidate> {
        let is_group_down = !self.has_ready_member();
        let candidate = |member: &Member| {
            let state = match member.state {
                Availability::PossiblyNew if is_group_down && member.is_pending => {
                    Availability::New
                }
                Availability::PossiblyNew => Availability::Outside,
                state => state,
            };
            // A host that has failed earlier keeps its place, as in Ansible, but is not repaired.
            let is_lost =
                choice::is_unavailable(state) && run.progress.exit_reason(&member.host).is_some();
            Candidate { state, is_pending: member.is_pending && !is_lost }
        };
        self.members.iter().map(candidate).collect()
    }

    fn choose(&self, run: &Run) -> Option<Choice> {
        choice::next_wave(&self.candidates(run), &self.pace, self.previous.as_ref())
    }

    fn begin(&mut self, run: &Run, choice: Choice) -> GroupWave {
        let candidates = self.candidates(run);
        if candidates != self.expected {
            let remaining =
                choice::count_waves(candidates.clone(), &self.pace, self.previous.clone());
            (self.expected, self.expected_waves) =
                (candidates.clone(), self.wave_count + remaining);
        }
        choice::complete(&mut self.expected, &choice);
        self.wave_count += 1;
        // Members that wait in their tasks would keep the others from starting.
        let exceeds_forks = choice.is_group_down && choice.members.len() > run.options.forks;
        let is_deferred = choice.is_deferred || exceeds_forks;
        let (mut hosts, mut settings) = (Vec::new(), HashMap::new());
        for index in &choice.members {
            let member = &mut self.members[*index];
            member.is_pending = false;
            hosts.push(member.host.clone());
            let mut deferred_units = Vec::new();
            if is_deferred && member.is_started_by_run {
                deferred_units.clone_from(&member.unavailable_units);
                self.deferred.extend(run.mode.is_apply().then_some(index));
            }
            let record = member.record_name(run, &self.plays[0]);
            let is_group_down = choice.is_group_down;
            settings.insert(
                member.host.clone(),
                WaveSettings { record, deferred_units, is_group_down },
            );
        }

        tracing::debug!(?hosts, phase = ?choice.phase, may_change = choice.may_change, "chose a wave");
        let refusal = (!choice.may_change).then(|| self.refusal(&choice, &candidates));
        self.previous = Some(choice);
        let (number, count) = (self.wave_count, self.expected_waves);
        GroupWave { hosts, number, count, settings, refusal, undo_groups: HashMap::new() }
    }

    fn refusal(&self, choice: &Choice, candidates: &[Candidate]) -> (HashSet<String>, Diagnostic) {
        let members = || self.members.iter().zip(candidates).enumerate();
        let guarded = members().filter(|(index, (_, it))| {
            choice.members.contains(index) && it.state != Availability::Outside
        });
        let down = members().filter(|(index, (_, it))| {
            choice::is_unavailable(it.state) && !choice.members.contains(index)
        });
        let down: Vec<&Member> = down.map(|(_, (member, _))| member).collect();
        let names: Vec<String> = down.iter().map(|member| member.host.clone()).collect();
        let reasons = down
            .iter()
            .take(MAX_LISTED_REASONS)
            .map(|it| format!("; {}: {}", it.host, it.reason.lines().next().unwrap_or_default()));
        let summary = format!(
            "no other member may change while {} {} unavailable, because `serial` allows {} at a time{}",
            format_host_list(&names),
            if names.len() == 1 { "is" } else { "are" },
            self.pace.budget,
            reasons.collect::<String>(),
        );
        let hint = format!(
            "repair that first. If the cluster can do without a host, list it in `{OUT_OF_SERVICE}`"
        );
        let error = Diagnostic::new(Kind::Failed, summary).hint(hint);
        (guarded.map(|(_, (member, _))| member.host.clone()).collect(), error)
    }
}
