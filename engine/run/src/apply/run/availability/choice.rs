//! Chooses the next wave from the members' states. Nothing here asks a host.

use protocol::wire::Availability;

/// How fast a play may change its members.
pub(crate) struct Pace {
    /// The sizes from `serial`, each at least 1. The last one is repeated.
    pub(crate) sizes: Vec<usize>,
    /// How many members may be unavailable while a wave changes an available one, including that wave.
    pub(crate) budget: usize,
    /// False if the play may take down anything but its own units.
    pub(crate) may_start_together: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Candidate {
    pub(super) state: Availability,
    /// True if it still needs a wave.
    pub(super) is_pending: bool,
}

/// The kinds of wave, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Stopped members, and new ones if no member is ready.
    Start,
    /// New members of a group that is in service.
    Join,
    /// Members that run, and fail their check.
    Restart,
    /// Members that are in service.
    Update,
    /// Hosts that did not answer. They come late, because a wave that fails ends the run.
    Unanswered,
    /// Hosts that do not count.
    Excluded,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Choice {
    pub(super) members: Vec<usize>,
    pub(super) phase: Phase,
    /// The position within its phase. Each phase begins with the first size, so repairs do not use up a canary.
    step: usize,
    /// False if the wave may only confirm that it has nothing to change.
    pub(super) may_change: bool,
    /// True for a repair while no member is ready.
    pub(super) is_group_down: bool,
    /// True if the wave may be unable to become ready before a later one has run.
    pub(super) is_deferred: bool,
}

pub(super) fn is_unavailable(state: Availability) -> bool {
    use Availability::{New, Stopped, Unknown, Unready};
    matches!(state, Unready | Stopped | New | Unknown)
}

/// Returns the state of a member whose wave has succeeded.
pub(super) fn after_wave(state: Availability) -> Availability {
    if is_unavailable(state) { Availability::Ready } else { state }
}

fn phase_of(state: Availability, has_ready: bool) -> Phase {
    match state {
        Availability::New if has_ready => Phase::Join,
        Availability::Stopped | Availability::New => Phase::Start,
        Availability::Unready => Phase::Restart,
        Availability::Ready | Availability::Outside | Availability::PossiblyNew => Phase::Update,
        Availability::Unknown => Phase::Unanswered,
        Availability::OutOfService => Phase::Excluded,
    }
}

/// Returns `None` if no member is pending.
pub(super) fn next_wave(
    members: &[Candidate],
    pace: &Pace,
    previous: Option<&Choice>,
) -> Option<Choice> {
    let has_ready = members.iter().any(|member| member.state == Availability::Ready);
    let pending = || {
        let pending = members.iter().enumerate().filter(|(_, member)| member.is_pending);
        pending.map(|(index, member)| (index, phase_of(member.state, has_ready)))
    };
    let (_, phase) = pending().min_by_key(|(_, phase)| *phase as u8)?;
    let step =
        previous.filter(|previous| previous.phase == phase).map_or(0, |previous| previous.step + 1);
    let size = *pace.sizes.get(step).or(pace.sizes.last())?;
    let unavailable = members.iter().filter(|member| is_unavailable(member.state)).count();
    let room = pace.budget.saturating_sub(unavailable);
    let size = match phase {
        Phase::Start if pace.may_start_together => members.len(),
        Phase::Update if room > 0 => size.min(room),
        _ => size,
    };
    let of_phase = pending().filter(|(_, other)| *other == phase);
    let wave: Vec<usize> = of_phase.map(|(index, _)| index).take(size).collect();
    let is_repair = |phase: Phase| matches!(phase, Phase::Start | Phase::Restart);
    let is_group_down = !has_ready && is_repair(phase);
    Some(Choice {
        may_change: match phase {
            Phase::Update => room > 0,
            // It may be in service after all, and is counted among the unavailable.
            Phase::Unanswered => !has_ready || unavailable <= pace.budget.max(wave.len()),
            _ => true,
        },
        is_deferred: is_group_down
            && pending().filter(|(_, phase)| is_repair(*phase)).count() > wave.len(),
        is_group_down,
        members: wave,
        phase,
        step,
    })
}

/// Enters the result of a wave that succeeds.
pub(super) fn complete(members: &mut [Candidate], choice: &Choice) {
    for index in &choice.members {
        members[*index] = Candidate { state: after_wave(members[*index].state), is_pending: false };
    }
}

/// Returns the number of waves that remain if each succeeds.
pub(super) fn count_waves(
    mut members: Vec<Candidate>,
    pace: &Pace,
    mut previous: Option<Choice>,
) -> usize {
    let mut count = 0;
    while let Some(choice) = next_wave(&members, pace, previous.as_ref()) {
        complete(&mut members, &choice);
        (count, previous) = (count + 1, Some(choice));
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One letter for each member: Ready, Hung, Stopped, New, Unknown or eXcluded, in lower case if not selected.
    fn members(letters: &str) -> Vec<Candidate> {
        let candidate = |letter: char| Candidate {
            state: match letter.to_ascii_uppercase() {
                'R' => Availability::Ready,
                'H' => Availability::Unready,
                'S' => Availability::Stopped,
                'N' => Availability::New,
                'U' => Availability::Unknown,
                _ => Availability::OutOfService,
            },
            is_pending: letter.is_ascii_uppercase(),
        };
        letters.chars().map(candidate).collect()
    }

    fn pace(sizes: &[usize], may_start_together: bool) -> Pace {
        Pace { sizes: sizes.to_vec(), budget: *sizes.iter().max().unwrap(), may_start_together }
    }

    /// `!` marks a wave that may change nothing, and `~` one that is awaited later.
    fn waves(letters: &str, pace: &Pace) -> String {
        let (mut members, mut previous, mut waves) = (members(letters), None, Vec::new());
        while let Some(choice) = next_wave(&members, pace, previous.as_ref()) {
            let names: String = choice.members.iter().map(ToString::to_string).collect();
            let mark = if choice.is_deferred {
                "~"
            } else if choice.may_change {
                ""
            } else {
                "!"
            };
            waves.push(names + mark);
            complete(&mut members, &choice);
            previous = Some(choice);
        }
        waves.join(" ")
    }

    #[test]
    fn repairs_come_first_and_updates_fit_the_budget() {
        for (letters, sizes, expected) in [
            ("RRRRR", &[1, 2][..], "0 12 34"),
            ("RRS", &[1], "2 0 1"),
            ("RNSHSN", &[1], "24 1 5 3 0"),
            ("SRRRR", &[1, 3], "0 1 234"),
            ("NNNN", &[1], "0123"),
            ("HSSN", &[1], "123~ 0"),
            ("RRs", &[1], "0! 1!"),
            ("RURR", &[1], "0! 2! 3! 1"),
            ("RURR", &[2], "0 2 3 1"),
            ("RXRR", &[1], "0 2 3 1"),
            ("Srs", &[1], "0"),
            ("UUU", &[2], "01 2"),
        ] {
            assert_eq!(waves(letters, &pace(sizes, true)), expected, "{letters}");
        }
    }

    #[test]
    fn a_play_that_takes_down_something_else_keeps_its_serial() {
        assert_eq!(waves("NNN", &pace(&[1], false)), "0~ 1 2");
        assert_eq!(waves("RSSS", &pace(&[2], false)), "12 3 0");
    }

    #[test]
    fn no_wave_changes_a_ready_member_beyond_the_budget() {
        let letters: Vec<char> = "RHSNUXrhsnu".chars().collect();
        for number in 0..letters.len().pow(4) {
            let text: String =
                (0..4).map(|at| letters[number / letters.len().pow(at) % letters.len()]).collect();
            for pace in [pace(&[1], true), pace(&[1, 2], true), pace(&[3], false)] {
                let members = members(&text);
                let Some(choice) = next_wave(&members, &pace, None) else { continue };
                let is_down = |index: &usize| {
                    choice.members.contains(index) || is_unavailable(members[*index].state)
                };
                if choice.may_change
                    && choice.members.iter().any(|it| members[*it].state == Availability::Ready)
                {
                    assert!((0..4).filter(is_down).count() <= pace.budget, "{text}");
                }
            }
        }
    }
}
