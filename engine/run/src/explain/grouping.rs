//! Groups the results of single hosts, plays and tasks into answers.

use super::answer::{Answer, Definition, TaskUse, Variable, Viewpoint};
use indexmap::{IndexMap, IndexSet};
use std::hash::Hash;

/// One result for one host.
pub(super) struct Observation<T> {
    pub(super) host: String,
    pub(super) viewpoint: Option<Viewpoint>,
    pub(super) result: T,
}

/// Groups identical explanations of one host's variable.
pub(super) fn by_explanation(observations: Vec<Observation<Variable>>) -> Vec<Answer<Variable>> {
    let groups = group(observations, |observation| observation.result.clone());
    groups.into_iter().map(|(variable, members)| answer(&members, variable)).collect()
}

/// Groups the hosts whose variable has the same value. Each answer lists the definitions that
/// provide that value, with the hosts that use each.
pub(super) fn by_value(observations: Vec<Observation<Variable>>) -> Vec<Answer<Variable>> {
    let groups = group(observations, |observation| observation.result.evaluation.clone());
    let combine = |members: Vec<Observation<Variable>>| {
        let mut hosts_by_definition: IndexMap<&Definition, IndexSet<&str>> = IndexMap::new();
        for member in &members {
            for definition in &member.result.definitions {
                hosts_by_definition.entry(definition).or_default().insert(member.host.as_str());
            }
        }
        let definitions = hosts_by_definition.into_iter().map(|(definition, hosts)| Definition {
            hosts: hosts.into_iter().map(str::to_owned).collect(),
            ..definition.clone()
        });
        let first = members.first()?.result.clone();
        Some(answer(&members, Variable { definitions: definitions.collect(), ..first }))
    };
    groups.into_values().filter_map(combine).collect()
}

/// Groups the hosts on which a task does the same.
pub(super) fn by_task(observations: Vec<Observation<TaskUse>>) -> Vec<Answer<TaskUse>> {
    let groups = group(observations, |observation| {
        (observation.viewpoint.clone(), observation.result.clone())
    });
    groups.into_iter().map(|((_, task), members)| answer(&members, task)).collect()
}

fn group<T, K: Hash + Eq>(
    observations: Vec<Observation<T>>,
    key: impl Fn(&Observation<T>) -> K,
) -> IndexMap<K, Vec<Observation<T>>> {
    let mut groups: IndexMap<K, Vec<Observation<T>>> = IndexMap::new();
    for observation in observations {
        groups.entry(key(&observation)).or_default().push(observation);
    }
    groups
}

fn answer<T>(members: &[Observation<T>], result: T) -> Answer<T> {
    let hosts: IndexSet<&String> = members.iter().map(|member| &member.host).collect();
    let seen_by: IndexSet<&Viewpoint> =
        members.iter().filter_map(|member| member.viewpoint.as_ref()).collect();
    Answer {
        hosts: hosts.into_iter().cloned().collect(),
        seen_by: seen_by.into_iter().cloned().collect(),
        result,
    }
}
