//! Compares what two revisions declare for one host.

use super::handlers::{add_handlers, add_missing_handlers};
use super::resource::{self, Certainty, Difference, Positioned};
use crate::declarations::spool::{Header, Reader};
use crate::declarations::{Attribute, Category, Declaration, UNKNOWN_INCLUDE_KIND};
use indexmap::IndexMap;
use plan::review::MISSING_ROLE_KIND;
use protocol::change::Action;
use protocol::kind::Kind;
use protocol::value::Value;
use std::collections::HashSet;
use std::io;
use std::rc::Rc;

const OTHER_MACHINE: &str = "may run on another machine";
const STALE_QUERY: &str = "reads a resource that changes, so later tasks may change too";

/// The position, line number and digest of each declaration of a resource.
type Lines = Vec<(usize, u32, u128)>;

/// How the new revision differs for one host.
#[derive(Default)]
pub(super) struct HostComparison {
    /// In the order of the new revision's tasks.
    pub(super) differences: Vec<Difference>,
    /// What is no longer declared.
    pub(super) removed: Vec<Rc<Declaration>>,
    /// The new or changed handlers that nothing triggers on a host that has the base revision.
    pub(super) untriggered_handlers: Vec<Difference>,
}

/// Compares a host's declarations in the `base` and `head` revisions. Declarations are matched by
/// digest first, so most of them are never loaded. `is_base_broken` returns true for a playbook that
/// the base revision loads only in part.
pub(super) fn compare(
    host: &str,
    base: &mut Reader,
    head: &mut Reader,
    is_base_broken: &dyn Fn(&str) -> bool,
) -> io::Result<HostComparison> {
    let (old, new) = (base.host_headers(host), head.host_headers(host));
    let (mut differences, mut removed) = (Vec::new(), Vec::new());
    if old.iter().map(|(_, old)| old.digest).eq(new.iter().map(|(_, new)| new.digest))
        && old.iter().zip(&new).all(|((_, old), (_, new))| old.key == new.key)
    {
        return Ok(HostComparison::default());
    }
    let mut resources: IndexMap<u64, [Lines; 2]> = IndexMap::new();
    for (side, lines) in [&old, &new].into_iter().enumerate() {
        for (position, (number, header)) in lines.iter().enumerate() {
            if header.category != Category::Probe {
                let lines = &mut resources.entry(header.key).or_default()[side];
                lines.push((position, *number, header.digest));
            }
        }
    }
    for [old, new] in resources.values() {
        if !old.iter().map(|line| line.2).eq(new.iter().map(|line| line.2)) {
            let (changed, unmatched) = resource::compare(load(base, old)?, load(head, new)?);
            differences.extend(changed);
            removed.extend(unmatched);
        }
    }
    excuse_old_failures(&mut differences, &removed);
    removed.retain(|old| old.origin.handler.is_none() && old.category != Category::Failure);
    let has_unknown_effects = |old: &mut Rc<Declaration>| {
        old.category == Category::Opaque && old.resource.kind_name() != MISSING_ROLE_KIND
    };
    let unused_inputs: Vec<_> = removed.extract_if(.., has_unknown_effects).collect();
    remove_displaced_entries(&mut differences, &mut removed);
    pair_replaced_commands(&mut differences, &mut removed);
    pair_unknown_names(&mut differences, &mut removed);
    pair_known_and_unknown_names(&mut differences, &mut removed);
    for old in unused_inputs {
        differences.push(Difference {
            is_added_or_removed: true,
            ..Difference::unknown(&(0, old), "it is no longer used")
        });
    }
    for new in differences.iter_mut().filter(|it| is_base_broken(&it.declaration.origin.playbook)) {
        let is_comparable = new.certainty == Certainty::Known && !new.is_added_or_removed;
        if !is_comparable && !matches!(new.certainty, Certainty::Failed(_)) {
            new.certainty = Certainty::guess("cannot be compared, because the base is broken");
        }
    }
    resolve_triggers(&mut differences);
    add_stale_queries(&mut differences, head, &new)?;
    let untriggered_handlers = add_handlers(&mut differences, head, &new)?;
    add_missing_handlers(&mut differences, new.len());
    differences.sort_by_key(|difference| difference.position);
    Ok(HostComparison { differences, removed, untriggered_handlers })
}

fn load(reader: &mut Reader, lines: &Lines) -> io::Result<Vec<Positioned>> {
    lines.iter().map(|(position, number, _)| Ok((*position, reader.load(*number)?))).collect()
}

pub(super) fn load_matching(
    reader: &mut Reader,
    lines: &[(u32, Header)],
    is_wanted: impl Fn(&Header) -> bool,
) -> io::Result<Vec<Positioned>> {
    let wanted = lines.iter().enumerate().filter(|(_, (_, header))| is_wanted(header));
    wanted.map(|(position, (number, _))| Ok((position, reader.load(*number)?))).collect()
}

/// Lists the entries as removed that a task displaces by declaring the only part of their sort, as
/// `exclusive: true` does with SSH keys. The last such task decides what remains.
fn remove_displaced_entries(differences: &mut Vec<Difference>, removed: &mut Vec<Rc<Declaration>>) {
    let mut removals = Vec::new();
    removed.retain(|old| {
        let Some(part) = old.resource.part.as_ref().filter(|_| old.is_entry && !old.removes_part)
        else {
            return true;
        };
        let displaces = |new: &&Difference| {
            let new = &new.declaration;
            !new.is_entry
                && !new.removes_part
                && (&new.origin.module, &new.resource.name)
                    == (&old.origin.module, &old.resource.name)
                && new.resource.machine == old.resource.machine
        };
        let Some(last) = differences.iter().filter(displaces).max_by_key(|new| new.position) else {
            return true;
        };
        let is_declared = |attribute: &Attribute| attribute.display_value.contains(&part.name);
        if !last.declaration.attributes.iter().any(is_declared) {
            let mut removal = Difference::unknown(&(last.position, last.declaration.clone()), "");
            removal.certainty = last.certainty.clone();
            removal.change.action = Action::Delete;
            removal.change.kind.clone_from(&part.noun);
            removal.change.name = format!("{} in {}", part.name, old.resource.name);
            removals.push(removal);
        }
        false
    });
    differences.extend(removals);
}

/// If a task's command has been replaced, shows the old and new command as one change instead of a
/// removal and an addition.
fn pair_replaced_commands(differences: &mut [Difference], removed: &mut Vec<Rc<Declaration>>) {
    for difference in differences.iter_mut().filter(|new| new.change.action == Action::Run) {
        let new = &difference.declaration;
        let is_predecessor = |old: &Rc<Declaration>| {
            old.category == Category::Command && old.origin.task == new.origin.task
        };
        let Some(old) = removed.iter().position(is_predecessor).map(|index| removed.remove(index))
        else {
            continue;
        };
        if old.has_unknown_name && new.has_unknown_name && difference.certainty == Certainty::Known
        {
            difference.certainty = Certainty::Unknown(OTHER_MACHINE.into());
        }
        difference.succeed(&old);
        let new = &difference.declaration;
        let [before, after] = [&old, new].map(|it| Value::str(&it.shown_resource().name));
        if old.resource.name == new.resource.name {
            continue;
        }
        difference.change.fields.push(if old.resource.name.contains('\n') {
            resource::planned_field("script", before, after)
        } else {
            resource::planned_field("instead of", Value::Null, before)
        });
    }
}

/// An unknown name differs as soon as one of its inputs does, although it may still name the same
/// resources. If the task remains, that is one unknown change instead of a removal and an addition.
fn pair_unknown_names(differences: &mut [Difference], removed: &mut Vec<Rc<Declaration>>) {
    removed.retain(|old| {
        let successor = differences.iter_mut().find(|difference| {
            let new = &difference.declaration;
            difference.is_added_or_removed
                && old.has_unknown_name
                && new.has_unknown_name
                && (&old.origin.task, old.resource.kind_name(), &old.resource.name, old.action)
                    == (&new.origin.task, new.resource.kind_name(), &new.resource.name, new.action)
        });
        let Some(difference) = successor else { return true };
        difference.has_unknown_values = true;
        if difference.certainty == Certainty::Known {
            difference.certainty = Certainty::Unknown(OTHER_MACHINE.into());
        }
        difference.succeed(old);
        let is_unchanged = |name: &str| {
            let mut new = difference.declaration.attributes.iter().filter(|new| new.name == name);
            new.any(|new| {
                old.attributes.iter().any(|old| old.name == name && old.has_same_value(new))
            })
        };
        difference.change.fields.retain(|field| !is_unchanged(&field.name));
        if difference.change.action == Action::Create {
            difference.change.action = Action::Update;
        }
        false
    });
}

fn task_file(declaration: &Declaration) -> Option<&str> {
    declaration.origin.place.rsplit_once(':').map(|(file, _)| file)
}

pub(super) fn is_same_task(old: &Declaration, new: &Declaration) -> bool {
    old.origin.task == new.origin.task && task_file(old) == task_file(new)
}

/// A task that fails in both revisions is no new failure, even if its resource has another name now.
fn excuse_old_failures(differences: &mut [Difference], removed: &[Rc<Declaration>]) {
    for new in differences {
        if let Certainty::Failed(error) = &new.certainty
            && removed.iter().any(|old| {
                // `no_log` hides whether the errors are the same.
                old.error.as_ref().is_some_and(|before| before == error || old.origin.is_hidden)
                    && is_same_task(old, &new.declaration)
            })
        {
            new.certainty = Certainty::Unknown(format!("cannot be evaluated: {error}"));
        }
    }
}

/// A task that fails on the base revision's hosts is no new failure because another host gets it.
pub(super) fn excuse_inherited_failures(
    differences: &mut [Difference],
    host: &str,
    base: &mut Reader,
) -> io::Result<()> {
    let others: Vec<String> = base.index.hosts.keys().cloned().collect();
    for new in differences.iter_mut().filter(|new| new.is_added_or_removed) {
        let Certainty::Failed(error) = &new.certainty else { continue };
        let general = error.replace(host, "");
        'search: for other in &others {
            for (number, _) in base.host_headers(other) {
                let old = base.load(number)?;
                if old.error.as_ref().is_some_and(|before| before.replace(other, "") == general)
                    && old.unknown_reason.is_none()
                    && is_same_task(&old, &new.declaration)
                {
                    let reason = format!("fails, as it does on other hosts of the base: {general}");
                    new.certainty = Certainty::guess(&reason);
                    break 'search;
                }
            }
        }
    }
    Ok(())
}

/// If only one revision knows which resources a task names, they may be the same. The old ones are
/// then shown with the task, instead of as no longer declared.
fn pair_known_and_unknown_names(
    differences: &mut [Difference],
    removed: &mut Vec<Rc<Declaration>>,
) {
    // An unknown include may declare anything, so it comes last.
    let is_include = |new: &Declaration| new.resource.kind_name() == UNKNOWN_INCLUDE_KIND;
    differences.sort_by_key(|difference| is_include(&difference.declaration));
    for difference in differences.iter_mut().filter(|new| new.is_added_or_removed) {
        let new = &difference.declaration;
        let may_remain = |old: &mut Rc<Declaration>| {
            if is_include(new) {
                return old.origin.playbook == new.origin.playbook
                    && task_file(old) != task_file(new);
            }
            old.has_unknown_name != new.has_unknown_name
                && (old.resource.kind_name(), old.action) == (new.resource.kind_name(), new.action)
                && is_same_task(old, new)
        };
        let names: Vec<String> = removed
            .extract_if(.., may_remain)
            .filter(|old| !old.has_unknown_name)
            .map(|old| old.resource.to_string())
            .collect();
        if !names.is_empty() {
            let field = resource::planned_field("previously", Value::Null, names.join(", ").into());
            difference.change.fields.push(field);
        }
    }
}

/// Treats a task with `when: result is changed` like a handler: it runs if the registering task differs.
fn resolve_triggers(differences: &mut [Difference]) {
    differences.sort_by_key(|difference| difference.position);
    let mut changed_tasks = HashSet::new();
    for difference in differences {
        let declaration = difference.declaration.clone();
        let origin = &declaration.origin;
        if origin.triggers.iter().any(|task| changed_tasks.contains(&(origin.play, task.clone()))) {
            if difference.change.fields.is_empty() && !difference.is_added_or_removed {
                *difference = Difference::triggered(&(difference.position, declaration.clone()));
            }
            difference.certainty = Certainty::Known;
        }
        // A triggered task may find its resource as it declares it.
        let reports_change = !difference.is_triggered || difference.change.action == Action::Run;
        if difference.certainty == Certainty::Known && reports_change {
            changed_tasks.insert((origin.play, origin.place.clone()));
        }
    }
}

/// Reports the queries that follow a change to the resource that they inspect. Their results, and so
/// the tasks that depend on them, may differ although the queries themselves do not.
fn add_stale_queries(
    differences: &mut Vec<Difference>,
    head: &mut Reader,
    lines: &[(u32, Header)],
) -> io::Result<()> {
    let mut outdated = Vec::new();
    if differences.is_empty() {
        return Ok(());
    }
    for probe in load_matching(head, lines, |header| header.category == Category::Probe)? {
        let is_cause = |earlier: &&Difference| {
            earlier.position < probe.0 && reads_changed_resource(&probe.1, earlier)
        };
        if let Some(Difference { change, .. }) = differences.iter().find(is_cause) {
            let reason = format!(
                "later tasks may change, because they use a result that depends on {} {}",
                change.kind, change.name
            );
            let certainty = Certainty::Guess { reason, cause: STALE_QUERY.to_owned() };
            let unknown = Difference::unknown(&probe, "");
            outdated.push(Difference { is_triggered: true, certainty, ..unknown });
        }
    }
    differences.extend(outdated);
    Ok(())
}

/// Returns true if the read-only task `probe` appears to read the resource that has changed.
fn reads_changed_resource(probe: &Declaration, difference: &Difference) -> bool {
    let (kind, name) = (Kind::of(&difference.change.kind), difference.change.name.as_str());
    let names = [name, difference.declaration.resource.name.as_str()];
    if !matches!(difference.declaration.category, Category::State | Category::Rule)
        || name.is_empty()
    {
        return false;
    }
    let is_mentioned = |text: &str| {
        let words = text.split(|c: char| c.is_whitespace() || "'\"=,;|<>()".contains(c));
        // In `ssh -V`, the first word is a program and not the service of that name.
        words.enumerate().any(|(index, word)| {
            let is_service = |name: &&str| name.strip_suffix(".service") == Some(word);
            names.contains(&word) || index > 0 && names.iter().any(is_service)
        })
    };
    match probe.resource.kind_name() {
        "package_facts" => kind == Kind::Package,
        "service_facts" => matches!(kind, Kind::Package | Kind::Unit),
        "getent" => matches!(kind, Kind::User | Kind::Group),
        "find" => probe.resource.name.split(", ").any(|directory| name.starts_with(directory)),
        _ => is_mentioned(&probe.resource.name),
    }
}
