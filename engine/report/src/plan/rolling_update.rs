//! Describes rolling updates: the hosts in each wave, and the condition that stops the rollout.

use super::markdown::format_host_ranges;
use plan::{Plan, PlannedPlay, PlannedResult};
use playbook::short_name;
use terminal::plural::pluralize;

/// A longer host list is abbreviated to its first and last host.
const MAX_HOST_LIST_LEN: usize = 300;

/// A play that runs in waves.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Rollout {
    /// The play's name.
    pub(crate) play: String,
    /// The hosts of each wave.
    pub(crate) waves: Vec<String>,
    /// A description of the stop condition and the health checks.
    pub(crate) stop_rule: String,
}

impl Rollout {
    /// Returns the heading "Play `<name>` runs in N waves".
    pub(crate) fn title(&self) -> String {
        let count = self.waves.len();
        format!("Play `{}` runs in {}", self.play, pluralize(count, "wave"))
    }
}

/// Returns the plays of a plan that run in waves (`serial` batches), unless they have nothing to do.
pub(crate) fn find_rollouts(plan: &Plan) -> Vec<Rollout> {
    let mut rollouts = Vec::new();
    let mut rest = plan.plays.as_slice();
    while let Some((first, remaining)) = rest.split_first() {
        let Some(wave) = &first.wave else {
            rest = remaining;
            continue;
        };
        let count = wave.of.min(rest.len());
        let tasks = rest[..count].iter().flat_map(|play| &play.tasks);
        if tasks.flat_map(|task| task.hosts.values()).any(PlannedResult::is_reportable) {
            rollouts.push(describe_rollout(&rest[..count]));
        }
        rest = &rest[count..];
    }
    rollouts
}

/// Describes the waves (`serial` batches) of one play, given one `PlannedPlay` per wave: their
/// hosts, the canary, the stop rule and the health checks.
fn describe_rollout(plays: &[PlannedPlay]) -> Rollout {
    let hosts = |play: &PlannedPlay| {
        let names: Vec<&str> = play.hosts.iter().map(String::as_str).collect();
        match (format_host_ranges(&names), names.as_slice()) {
            (ranges, [first, .., last]) if ranges.len() > MAX_HOST_LIST_LEN => {
                format!("{first} … {last} ({} hosts)", names.len())
            }
            (ranges, _) => ranges,
        }
    };
    let mut waves: Vec<String> = plays.iter().map(hosts).collect();
    // A first wave that is smaller than the second is a canary.
    if plays.get(1).is_some_and(|next| next.hosts.len() > plays[0].hosts.len()) {
        waves[0].push_str(" (canary)");
    }
    let mut checks: Vec<&str> = Vec::new();
    for task in plays.iter().flat_map(|play| &play.tasks).filter(|task| {
        playbook::controller_actions::traits(short_name(&task.module)).is_health_check
    }) {
        if !checks.contains(&task.name.as_str()) {
            checks.push(&task.name);
        }
    }
    let max_failed_percent = plays[0].wave.as_ref().and_then(|wave| wave.most_failed);
    let stop_condition = match max_failed_percent {
        Some(0.0) => "a host fails or cannot be reached".to_owned(),
        Some(max_failed_percent) => {
            format!("more than {max_failed_percent} % of the hosts fail or cannot be reached")
        }
        None => "all hosts fail or cannot be reached".to_owned(),
    };
    let checks = if checks.is_empty() {
        String::new()
    } else {
        format!(" Checked by: {}.", checks.join(", "))
    };
    let stop_rule = format!("The run stops after a wave in which {stop_condition}.{checks}");
    Rollout { play: plays[0].name.clone(), waves, stop_rule }
}

#[cfg(test)]
mod tests {
    use super::*;
    use plan::SerialBatch;

    #[test]
    fn waves_with_their_rule() {
        let play = |number, hosts: &[&str], most_failed| PlannedPlay {
            name: "Deploy".into(),
            hosts: hosts.iter().map(ToString::to_string).collect(),
            wave: Some(SerialBatch { number, of: 2, most_failed }),
            ..PlannedPlay::default()
        };
        let plays = [
            [play(1, &["web1"], Some(20.0)), play(2, &["web2", "web3", "web4"], Some(20.0))],
            [play(1, &["db"], None), play(2, &["other"], None)],
        ];
        let idle = Plan { plays: plays.concat(), ..Plan::default() };
        assert_eq!(find_rollouts(&idle), []);
        let descriptions: Vec<String> = plays
            .iter()
            .map(|waves| describe_rollout(waves))
            .map(|r| format!("{}: {} {}", r.play, r.waves.join("; "), r.stop_rule))
            .collect();
        assert_eq!(
            descriptions,
            [
                "Deploy: web1 (canary); web[2:4] The run stops after a wave in which more than 20 % of the hosts fail or cannot be reached.",
                "Deploy: db; other The run stops after a wave in which all hosts fail or cannot be reached.",
            ]
        );
    }
}
