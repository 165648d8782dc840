//! Packages of Python that waiting tasks want, installed with those of the task at work: most of the time that pip takes, it takes once.

use super::{Args, Spec, State, command, elsewhere, installed, named, normal, written};
use crate::packages::languages::blames;
use host::{Command, Host, Output};
use protocol::outcome::ModuleError;
use std::collections::{BTreeMap, BTreeSet};

/// Whether a task names a package that pip has not installed yet, and not an address or a path.
fn is_new(spec: &Spec, before: &BTreeMap<String, String>) -> bool {
    spec.name.as_ref().is_some_and(|name| !before.contains_key(name))
}

/// Installs this task's packages and those of the tasks queued right behind it in one pip run, and returns its output. `None` if the caller
/// has to install its own alone.
pub(super) fn install(
    args: &Args,
    own: &[Spec],
    before: &BTreeMap<String, String>,
    pip: &[String],
    host: &mut Host,
) -> Result<Option<Output>, ModuleError> {
    let waiting = host.packages().take_waiting_with(&written(own));
    // What is there in another version may be replaced by one task and wanted by the next.
    if args.state != State::Present || !own.iter().all(|spec| is_new(spec, before)) {
        return Ok(None);
    }
    let (mut along, mut tasks): (Vec<Vec<Spec>>, Vec<_>) = (Vec::new(), Vec::new());
    for task in waiting {
        let specs = named(task.names.iter());
        // A package that two tasks name may have to be in two versions, one after the other.
        let is_named = |spec: &Spec| own.iter().chain(along.iter().flatten()).any(|other| other.name == spec.name);
        if !specs.iter().all(|spec| is_new(spec, before) && !is_named(spec)) {
            break;
        }
        along.push(specs);
        tasks.push(task);
    }
    host.packages().begin(tasks.into_iter());
    let output = loop {
        if along.is_empty() {
            return Ok(None);
        }
        let all: Vec<Spec> = own.iter().chain(along.iter().flatten()).cloned().collect();
        let Some(output) = host.perform(&command(args, pip, &all)?.whole())? else { return Ok(None) };
        if output.success() {
            break output;
        }
        // What cannot be had is the matter of the task that names it.
        let errors = output.errors();
        let is_blamed = |spec: &Spec| spec.name.as_ref().is_some_and(|name| blames(&errors, name));
        let Some(place) = along.iter().position(|specs| specs.iter().any(is_blamed)) else {
            host.packages().keep_libraries(None);
            return Ok(None);
        };
        host.packages().lose_libraries(written(&along[place]));
        along.truncate(place);
    };
    let now = installed(pip, host)?.unwrap_or_default();
    let new: Vec<&str> = now.keys().filter(|name| !before.contains_key(*name)).map(String::as_str).collect();
    let argv = pip.iter().map(String::as_str).chain(["show"]).chain(new).map(str::to_owned).collect();
    let needs = parse_needs(&host.query(&Command::new(elsewhere(argv)))?.text());
    let has_come = |spec: &Spec| spec.name.as_ref().and_then(|name| now.get(name)).is_some_and(|version| spec.accepts(version));
    let mut brought = BTreeSet::new();
    add_with_dependencies(own, &needs, &mut brought);
    let mut came = Vec::new();
    for specs in along {
        // What an earlier task has brought along is there already when it is this one's turn.
        if specs.iter().all(has_come) && specs.iter().filter_map(|spec| spec.name.as_ref()).any(|name| !brought.contains(name)) {
            came.push((written(&specs), output.text()));
        }
        add_with_dependencies(&specs, &needs, &mut brought);
    }
    host.packages().keep_libraries(Some(came));
    Ok(own.iter().all(has_come).then_some(output))
}

/// What each package needs, by what `pip show` says.
fn parse_needs(text: &str) -> BTreeMap<String, Vec<String>> {
    let (mut needs, mut name) = (BTreeMap::new(), String::new());
    for line in text.lines() {
        match line.split_once(": ") {
            Some(("Name", own)) => name = normal(own.trim()),
            Some(("Requires", all)) => _ = needs.insert(name.clone(), all.split(',').map(|other| normal(other.trim())).collect()),
            _ => {}
        }
    }
    needs
}

/// Adds the names of `specs` and of their transitive dependencies, by `needs`, to `brought`.
fn add_with_dependencies(specs: &[Spec], needs: &BTreeMap<String, Vec<String>>, brought: &mut BTreeSet<String>) {
    let mut wanted: Vec<String> = specs.iter().filter_map(|spec| spec.name.clone()).collect();
    while let Some(name) = wanted.pop() {
        if brought.insert(name.clone()) {
            wanted.extend(needs.get(&name).into_iter().flatten().cloned());
        }
    }
}
