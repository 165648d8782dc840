//! Finds the entries that stand in a plan for tasks and hosts whose identity was unknown.

use crate::Plan;
use protocol::model::format1::read_name_pattern;
use protocol::model::text::Text;
use std::collections::{BTreeSet, HashMap, HashSet};

/// The paths of a plan's included tasks, by their position in their own file. An include with
/// unknown items is planned once, and so is one that includes itself.
#[derive(Default)]
pub(super) struct IncludedTasks(HashMap<String, BTreeSet<String>>);

impl IncludedTasks {
    pub(super) fn new<'p>(paths: impl Iterator<Item = &'p str>) -> IncludedTasks {
        let mut tasks = IncludedTasks::default();
        for path in paths.collect::<HashSet<_>>() {
            if let Some(position) = position_in_file(path) {
                tasks.0.entry(position.to_owned()).or_default().insert(path.to_owned());
            }
        }
        tasks
    }

    /// Returns the planned instances of the task at `path` whose paths start with `prefix`.
    pub(super) fn instances(&self, prefix: &str, path: &str) -> Vec<&str> {
        let all = position_in_file(path).and_then(|position| self.0.get(position));
        let from_prefix = all.into_iter().flat_map(|paths| paths.range(prefix.to_owned()..));
        from_prefix.map(String::as_str).take_while(|other| other.starts_with(prefix)).collect()
    }
}

fn position_in_file(path: &str) -> Option<&str> {
    path.rsplit_once("]/").map(|(_, position)| position)
}

/// The plays that have a host whose name is known only after apply, by their number.
pub(super) struct UnknownHosts(HashMap<String, PlayHosts>);

#[derive(Default)]
struct PlayHosts {
    known: HashSet<String>,
    unknown: Vec<(Text, String)>,
}

impl UnknownHosts {
    pub(super) fn new(plan: &Plan) -> UnknownHosts {
        let mut plays: HashMap<String, PlayHosts> = HashMap::new();
        for play in &plan.plays {
            let Some(number) = play.tasks.iter().find_map(|task| play_number(&task.path)) else {
                continue;
            };
            let hosts = plays.entry(number.to_owned()).or_default();
            for host in &play.hosts {
                match read_name_pattern(host) {
                    Some(pattern) => hosts.unknown.push((pattern, host.clone())),
                    None => _ = hosts.known.insert(host.clone()),
                }
            }
        }
        plays.retain(|_, hosts| !hosts.unknown.is_empty());
        UnknownHosts(plays)
    }

    /// Returns the name under which the plan has the task at `path` for a host.
    pub(super) fn planned_name<'a>(&'a self, path: &str, host: &'a str) -> &'a str {
        let play = play_number(path).and_then(|number| self.0.get(number));
        let unknown = play
            .into_iter()
            .filter(|play| !play.known.contains(host))
            .flat_map(|play| &play.unknown);
        let matching = unknown.filter(|(pattern, _)| pattern.matches(host));
        let most_specific =
            matching.max_by_key(|(pattern, _)| pattern.literals().map(str::len).sum::<usize>());
        most_specific.map_or(host, |(_, name)| name)
    }
}

fn play_number(path: &str) -> Option<&str> {
    path.split_once('/').map(|(number, _)| number)
}
