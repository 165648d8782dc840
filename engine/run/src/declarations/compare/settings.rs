//! Compares how the tasks of two revisions run.

use super::effects::{Effect, Effects};
use crate::declarations::spool::{Header, Reader};
use crate::declarations::{Category, Declaration, Settings};
use indexmap::{IndexMap, IndexSet};
use plan::review::SettingChange;
use std::collections::{BTreeSet, HashMap};
use std::io;
use std::rc::Rc;

/// A setting's name, and its old and new value.
type Transition = (String, Option<String>, Option<String>);

/// The hosts of each transition, by the play or task that it applies to.
#[derive(Default)]
pub(super) struct SettingChanges(IndexMap<(Transition, Option<String>), IndexSet<String>>);

impl SettingChanges {
    /// Adds the changes on a host. Tasks are matched by their resources, so they may have moved.
    pub(super) fn add_host(
        &mut self,
        host: &str,
        base: &mut Reader,
        head: &mut Reader,
        effects: &mut Effects,
    ) -> io::Result<()> {
        let mut add = |old: &Settings, new: &Settings, subject: Option<String>, effect: &Effect| {
            for transition in transitions(old, new) {
                let effect = Effect {
                    description: transition.0.clone(),
                    inputs: vec![transition.0.clone()],
                    is_task_changed: true,
                    ..effect.clone()
                };
                effects.entry(effect).or_default().insert(host.to_owned());
                self.0.entry((transition, subject.clone())).or_default().insert(host.to_owned());
            }
        };
        let (old, new) = (base.index.host_settings.get(host), head.index.host_settings.get(host));
        if let Some((old, new)) = old.zip(new) {
            add(old, new, None, &Effect::default());
        }
        for (old, new) in changed_tasks(host, base, head)? {
            let (old, new) = (&old.origin, &new.origin);
            let effect = Effect { source: None, ..Effect::at(new) };
            let task = format!("{} ({})", new.task, new.place);
            add(&old.task_settings, &new.task_settings, Some(task), &effect);
            let play = head.index.plays.get(new.play);
            let play = play.map(|(name, _)| format!("play {name} ({})", new.playbook));
            let effect = Effect { file: new.playbook.clone(), ..effect };
            add(&old.play_settings, &new.play_settings, play, &effect);
        }
        Ok(())
    }

    /// Returns one entry for all plays and tasks that change alike on the same hosts.
    pub(super) fn finish(self) -> Vec<SettingChange> {
        let mut grouped: IndexMap<(Transition, Vec<String>), Vec<String>> = IndexMap::new();
        for ((transition, subject), hosts) in self.0 {
            grouped.entry((transition, hosts.into_iter().collect())).or_default().extend(subject);
        }
        let change = |(((name, before, after), hosts), subjects)| SettingChange {
            name,
            before,
            after,
            subjects,
            hosts,
        };
        grouped.into_iter().map(change).collect()
    }
}

fn transitions(old: &Settings, new: &Settings) -> Vec<Transition> {
    let mut found = Vec::new();
    for name in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let (old, new) = (old.get(name), new.get(name));
        if old.map(|old| &old.digest) != new.map(|new| &new.digest) {
            let [before, after] = [old, new].map(|side| side.map(|setting| setting.shown.clone()));
            let after = if before == after { Some(plan::HIDDEN_CHANGE.to_owned()) } else { after };
            found.push((name.clone(), before, after));
        }
    }
    found
}

/// Returns the old and new declarations of the tasks whose settings may differ.
fn changed_tasks(
    host: &str,
    base: &mut Reader,
    head: &mut Reader,
) -> io::Result<Vec<(Rc<Declaration>, Rc<Declaration>)>> {
    let (old, new) = (base.host_headers(host), head.host_headers(host));
    let (old, new) = (without_equals(&old, &new), without_equals(&new, &old));
    let mut by_resource: HashMap<u64, Vec<(u32, Header)>> = HashMap::new();
    for (number, header) in old {
        by_resource.entry(header.key).or_default().push((number, header));
    }
    let mut pairs = Vec::new();
    for (number, header) in new {
        let Some(candidates) = by_resource.get_mut(&header.key) else { continue };
        let is_same_state = |(_, old): &(u32, Header)| {
            old.digest == header.digest && old.category != Category::Probe
        };
        let position = candidates.iter().position(|(_, old)| old.task == header.task);
        let position = position.or_else(|| candidates.iter().position(is_same_state));
        let is_only_state = candidates.len() == 1 && header.category == Category::State;
        let Some(position) = position.or(is_only_state.then_some(0)) else { continue };
        let (old_number, old) = candidates.remove(position);
        if old.settings != header.settings {
            pairs.push((base.load(old_number)?, head.load(number)?));
        }
    }
    Ok(pairs)
}

/// Returns the `lines` that remain after each of the `others` has cancelled an equal one.
fn without_equals(lines: &[(u32, Header)], others: &[(u32, Header)]) -> Vec<(u32, Header)> {
    let key = |header: &Header| (header.key, header.digest, header.task, header.settings);
    let mut counts: HashMap<_, isize> = HashMap::new();
    others.iter().for_each(|(_, header)| *counts.entry(key(header)).or_default() += 1);
    let is_unmatched = |(_, header): &(u32, Header)| {
        let count = counts.entry(key(header)).or_default();
        *count -= 1;
        *count < 0
    };
    lines.iter().copied().filter(is_unmatched).collect()
}
