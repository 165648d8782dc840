//! Lists the definitions of a variable. The scope reports one value per precedence level; this adds
//! their locations and the definitions that were replaced within a level.

use super::answer::{Definition, DefinitionStatus};
use super::history::{Assignment, AssignmentKind};
use super::masking::{as_written, mask_like, mask_literals};
use super::reference::Reference;
use super::variable::{Detail, Explainer};
use crate::vars::{HostScope, Origin};
use inventory::origins::{Layer, LayerKind};
use inventory::{Var, merge};
use language::diagnostic::Result;
use language::locks::read;
use language::source::SourceLocation;
use language::template::{Binding, Scope};
use language::yaml::{Data, Node};
use playbook::Vars;
use protocol::value::Value;
use std::path::{Path, PathBuf};

/// A precedence level: its number in Ansible's documentation, if it has one, and its name.
type Level = (Option<u8>, &'static str);

const COMMAND_LINE: Level = (Some(1), "command line or configuration");
const VARS_PROMPT: Level = (Some(13), "play vars_prompt");
const BUILT_IN_DEFAULT: Level = (None, "built-in default");

/// A definition before it is masked.
#[derive(Clone)]
pub(super) struct Candidate {
    origin: Origin,
    level: Level,
    group: Option<String>,
    binding: Binding,
    /// The location of a value that is not a node, such as the result of `set_fact`.
    location: Option<SourceLocation>,
    /// The inventory script or plugin file that returned the value.
    source: Option<PathBuf>,
    status: DefinitionStatus,
    /// False if the definition lacks the path that was asked for.
    has_path: bool,
}

impl Candidate {
    /// Returns the node, if the definition is part of the value.
    pub(super) fn effective_node(&self) -> Option<&Node> {
        self.node().filter(|_| self.status != DefinitionStatus::Overridden)
    }

    /// Returns the value as the user wrote it, before rendering, if it came from a YAML source.
    fn node(&self) -> Option<&Node> {
        if let Binding::Source(node) = &self.binding { Some(node) } else { None }
    }

    fn place(&self) -> Option<&SourceLocation> {
        self.node().map(Node::place).or(self.location.as_ref())
    }

    /// Returns a definition at the same level.
    fn at_same_level(&self, binding: Binding) -> Candidate {
        Candidate { binding, ..self.clone() }
    }

    /// Returns the unrendered value of the definition, if it has one to show.
    fn unrendered_value(&self) -> Option<Value> {
        match &self.binding {
            _ if !self.has_path || self.origin == Origin::Magic => None,
            Binding::Source(node) => Some(as_written(node)),
            Binding::Value(value) => Some(value.clone()),
            Binding::Scope(_) | Binding::Scopes(_) => None,
        }
    }
}

/// The secrets of a variable, which determine what is masked in its definitions.
pub(super) enum Secrecy<'a> {
    /// The secret parts of this value.
    Value(&'a Value),
    /// The value cannot be rendered, perhaps because it cannot be decrypted.
    Undetermined,
    /// Everything, because the variable is declared secret.
    All,
}

impl Explainer<'_> {
    /// Returns the definitions of the referenced part of a variable, highest precedence first.
    pub(super) fn candidates(&self, scope: &HostScope, reference: &Reference) -> Vec<Candidate> {
        let (name, found) = scope.definitions(&reference.name);
        let mut layers: Option<Vec<Layer>> = None;
        let mut candidates: Vec<Candidate> = Vec::new();
        let mut is_merging = scope.fleet.options.merge;
        for (origin, binding) in found {
            let layer = match origin {
                Origin::Inventory(index) => {
                    layers.get_or_insert_with(|| inventory_layers(scope)).get(index)
                }
                _ => None,
            };
            let mut candidate = self.build_candidate(scope, name, origin, binding, layer);
            if candidate.level == BUILT_IN_DEFAULT && !candidates.is_empty() {
                continue;
            }
            is_merging &= !merge::stops_merging(&candidate.binding);
            if is_merging && candidate.node().is_none() {
                candidate.status = DefinitionStatus::Merged;
            }
            let replaced = self
                .overridden_definitions(scope, name, &mut candidate, layer)
                .unwrap_or_else(|error| {
                    self.notes.add(format!("some definitions of `{name}` may be missing: {error}"));
                    Vec::new()
                });
            // A directory that holds both the inventory and the playbook is read twice, and a role
            // is visible both to its own tasks and to the play.
            for candidate in std::iter::once(candidate).chain(replaced) {
                if !candidates.iter().any(|existing| self.is_same_definition(existing, &candidate))
                {
                    candidates.push(candidate);
                }
            }
            if self.detail == Detail::Brief && !is_merging {
                break;
            }
        }
        select_path(candidates, reference, scope.lookup(&reference.name).as_ref())
    }

    fn is_same_definition(&self, first: &Candidate, second: &Candidate) -> bool {
        let is_same_node = |(first, second): (&Node, &Node)| {
            // All `-e` options have the same source name.
            first.ptr_eq(second)
                || self.is_same_place(first.place(), second.place())
                    && first.raw_value() == second.raw_value()
        };
        first.node().zip(second.node()).is_some_and(is_same_node)
    }

    fn is_same_place(&self, first: &SourceLocation, second: &SourceLocation) -> bool {
        (first.line, first.column) == (second.line, second.column)
            && self.locations.relative_path(first.source.path())
                == self.locations.relative_path(second.source.path())
    }

    /// Determines the precedence level of a value that the scope has found.
    fn build_candidate(
        &self,
        scope: &HostScope,
        name: &str,
        origin: Origin,
        binding: Binding,
        layer: Option<&Layer>,
    ) -> Candidate {
        let node = if let Binding::Source(node) = &binding { Some(node) } else { None };
        let prompt = || {
            let prompts = &scope.play.as_ref()?.play.vars_prompt;
            let is_named = |prompt: &&Node| prompt.get("name").and_then(Node::as_str) == Some(name);
            prompts.iter().find(is_named).map(Node::place)
        };
        let is_answer = || {
            prompt()
                .zip(node)
                .is_some_and(|(prompt, node)| self.is_same_place(prompt, node.place()))
        };
        let level = match origin {
            Origin::Magic => (None, "magic variable"),
            Origin::ExtraVars => (Some(22), "extra vars"),
            Origin::Local => (None, "loop or task-local variable"),
            Origin::IncludeParams => (Some(21), "include params"),
            Origin::RoleParams => (Some(20), "role params"),
            Origin::SetFact => (Some(19), "set_fact"),
            Origin::Uncertain => (None, "a task that may run"),
            Origin::IncludeVars => (Some(18), "include_vars"),
            Origin::TaskVars => self.level_of_vars_keyword(scope, node),
            Origin::RoleVars => (Some(15), "role vars"),
            Origin::VarsFiles => (Some(14), "play vars_files"),
            Origin::VarsPrompt => VARS_PROMPT,
            Origin::PlayVars if is_answer() => VARS_PROMPT,
            Origin::PlayVars => (Some(12), "play vars"),
            Origin::Facts => (Some(11), "host facts"),
            Origin::Inventory(_) => layer.map_or((None, "inventory"), level_of_layer),
            Origin::RoleDefaults => (Some(2), "role defaults"),
            Origin::ConnectionDefault if node.is_some() => (None, "keyword"),
            Origin::ConnectionDefault if is_set_by_option(scope, name) => COMMAND_LINE,
            Origin::ConnectionDefault => BUILT_IN_DEFAULT,
        };
        if level == VARS_PROMPT {
            self.notes.add(format!("a run prompts for `{name}`; its default is shown"));
        }
        let location = if origin == Origin::VarsPrompt { prompt().cloned() } else { None };
        Candidate {
            origin,
            level,
            group: layer.and_then(|layer| layer.group.clone()),
            binding,
            location,
            source: None,
            status: DefinitionStatus::Overridden,
            has_path: true,
        }
    }

    /// Returns the level of a `vars` keyword, which depends on what it is attached to.
    fn level_of_vars_keyword(&self, scope: &HostScope, node: Option<&Node>) -> Level {
        let contains_node = |vars: &Vars| node.is_some_and(|node| contains(vars, node));
        let is_role_entry = || {
            scope.play.as_ref().is_some_and(|play| {
                let roles = read(&play.used);
                roles
                    .iter()
                    .filter_map(|role| role.keywords.as_ref())
                    .any(|entry| contains_node(&entry.vars))
            })
        };
        if self.task.is_some_and(|task| contains_node(&task.keywords.vars)) {
            (Some(17), "task vars")
        } else if is_role_entry() {
            (Some(15), "role vars")
        } else {
            (Some(16), "block or import vars")
        }
    }

    /// Returns the definitions that `candidate` has replaced within its level, latest first. Also
    /// completes its location if only those records have it.
    fn overridden_definitions(
        &self,
        scope: &HostScope,
        name: &str,
        candidate: &mut Candidate,
        layer: Option<&Layer>,
    ) -> Result<Vec<Candidate>> {
        let host = scope.host_name().unwrap_or_default();
        if candidate.origin == Origin::SetFact {
            let kinds = [AssignmentKind::SetFact, AssignmentKind::Register];
            let mut assignments = self.history.assignments(host, name, &kinds).into_iter();
            if let Some(latest) = assignments.next() {
                // The scope has the current value, which a loop may have changed since.
                let binding = candidate.binding.clone();
                let status = candidate.status;
                *candidate =
                    Candidate { binding, status, ..assignment_candidate(candidate, latest) };
            }
            return Ok(assignments
                .map(|assignment| assignment_candidate(candidate, assignment))
                .collect());
        }
        let needs_source = candidate.node().is_none();
        if let Some(layer) = layer.filter(|_| self.detail == Detail::Full || needs_source) {
            let directory =
                scope.play.as_ref().map_or(self.playbook_dir, |play| play.dir.as_path());
            return inventory_definitions(scope, name, candidate, layer, directory);
        }
        let Some(node) = candidate.node().filter(|_| self.detail == Detail::Full) else {
            return Ok(Vec::new());
        };
        let bindings_in = |vars: &Vars| -> Vec<Binding> {
            let matching = vars.iter().rev().filter(|(other, _)| other == name);
            matching.map(|(_, node)| Binding::Source(node.clone())).collect()
        };
        let bindings = match (candidate.origin, &scope.play) {
            (Origin::ExtraVars, _) => bindings_in(self.extra_vars),
            (Origin::IncludeVars, _) => {
                let assignments =
                    self.history.assignments(host, name, &[AssignmentKind::IncludeVars]);
                assignments.into_iter().map(|assignment| assignment.binding).collect()
            }
            (Origin::PlayVars, Some(play)) => {
                // An answer that is a template is stored with the play's variables.
                let level = (Some(12), "play vars");
                let siblings =
                    bindings_in(&play.vars).into_iter().map(|found| candidate.at_same_level(found));
                return Ok(siblings.map(|sibling| Candidate { level, ..sibling }).collect());
            }
            (Origin::VarsFiles, Some(play)) => {
                let files = read(&play.files);
                let lists = [host, ""].into_iter().filter_map(|owner| files.get(owner));
                lists.filter(|vars| contains(vars, node)).flat_map(bindings_in).collect()
            }
            (Origin::RoleVars | Origin::RoleDefaults, Some(play)) => {
                let is_default = candidate.origin == Origin::RoleDefaults;
                let uses = read(&play.used);
                let role = uses.iter().map(|role_use| &role_use.instance.role).find(|role| {
                    let table = if is_default { &role.defaults } else { &role.vars };
                    table.get(name).is_some_and(|found| found.ptr_eq(node))
                });
                let kind = if is_default { "defaults" } else { "vars" };
                let all = role.map(|role| role.main_definitions(kind)).transpose()?;
                all.iter().flat_map(bindings_in).collect()
            }
            _ => Vec::new(),
        };
        Ok(bindings.into_iter().map(|binding| candidate.at_same_level(binding)).collect())
    }

    /// Converts definitions to their masked form.
    pub(super) fn describe(
        &self,
        candidates: &[Candidate],
        reference: &Reference,
        secrecy: &Secrecy<'_>,
    ) -> Vec<Definition> {
        // The definitions so far that have secrets. They determine what is masked below them.
        let mut secret_definitions: Vec<Value> = Vec::new();
        let describe = |candidate: &Candidate| {
            let written = candidate.unrendered_value().map(|written| match secrecy {
                Secrecy::All => written.into_secret(),
                Secrecy::Value(value) => {
                    let masked = mask_like(&written, value);
                    secret_definitions
                        .iter()
                        .fold(masked, |masked, model| mask_like(&masked, model))
                }
                Secrecy::Undetermined if candidate.status == DefinitionStatus::Wins => written,
                Secrecy::Undetermined => mask_literals(&written),
            });
            secret_definitions.extend(candidate.unrendered_value().filter(Value::has_secret));
            let path = candidate.place().map(|location| location.source.path());
            let file =
                path.or(candidate.source.as_deref()).map(|path| self.locations.relative_path(path));
            let line = match (candidate.node(), reference.last_key_name()) {
                _ if file.as_ref().is_some_and(|file| file.starts_with("--")) => None,
                (Some(node), Some(key)) if candidate.has_path => {
                    Some(self.locations.line_of_key(node, key))
                }
                (Some(node), _) => Some(self.locations.line_of_key(node, &reference.name)),
                (None, _) => candidate.place().map(|location| location.line),
            };
            Definition {
                status: candidate.status,
                precedence: candidate.level.0,
                level: candidate.level.1,
                group: candidate.group.clone(),
                file,
                line: line.filter(|line| *line > 0),
                written: written.map(|written| written.redacted().to_json()),
                hosts: Vec::new(),
            }
        };
        let is_shown = |candidate: &&Candidate| {
            self.detail == Detail::Full || candidate.status != DefinitionStatus::Overridden
        };
        candidates.iter().filter(is_shown).map(describe).collect()
    }
}

fn contains(vars: &Vars, node: &Node) -> bool {
    vars.iter().any(|(_, other)| other.ptr_eq(node))
}

/// Returns the definition that an assignment by `set_fact` or `register` has made.
fn assignment_candidate(current: &Candidate, assignment: Assignment) -> Candidate {
    let name = if assignment.kind == AssignmentKind::Register { "register" } else { "set_fact" };
    Candidate {
        level: (current.level.0, name),
        location: Some(assignment.location),
        status: DefinitionStatus::Overridden,
        ..current.at_same_level(assignment.binding)
    }
}

fn inventory_layers(scope: &HostScope) -> Vec<Layer> {
    let playbook_vars = read(&scope.fleet.playbook_vars).clone();
    let host = scope.host_name().unwrap_or_default();
    read(&scope.fleet.inventory).layer_origins(host, Some(&playbook_vars))
}

fn level_of_layer(layer: &Layer) -> Level {
    match (layer.kind, layer.group.as_deref()) {
        (LayerKind::Inline, Some(_)) => (Some(3), "inventory file group vars"),
        (LayerKind::BesideInventory, Some("all")) => (Some(4), "inventory group_vars/all"),
        (LayerKind::BesidePlaybook, Some("all")) => (Some(5), "playbook group_vars/all"),
        (LayerKind::BesideInventory, Some(_)) => (Some(6), "inventory group_vars"),
        (LayerKind::BesidePlaybook, Some(_)) => (Some(7), "playbook group_vars"),
        (LayerKind::Inline, None) => (Some(8), "inventory file host vars"),
        (LayerKind::BesideInventory, None) => (Some(9), "inventory host_vars"),
        (LayerKind::BesidePlaybook, None) => (Some(10), "playbook host_vars"),
    }
}

/// Returns true if the default of a connection variable comes from an option such as `-u`.
fn is_set_by_option(scope: &HostScope, name: &str) -> bool {
    match name {
        "ansible_connection" => scope.fleet.options.connection.is_some(),
        _ => name.ends_with("_user") || name.ends_with("_private_key_file"),
    }
}

/// Returns the definitions in an inventory layer, latest first, except the one that `candidate`
/// represents if it is plain data.
fn inventory_definitions(
    scope: &HostScope,
    name: &str,
    candidate: &mut Candidate,
    layer: &Layer,
    playbook_dir: &Path,
) -> Result<Vec<Candidate>> {
    let host = scope.host_name().unwrap_or_default();
    let mut definitions =
        read(&scope.fleet.inventory).definitions(host, layer, name, playbook_dir)?;
    if let Binding::Value(value) = &candidate.binding {
        // `add_host` also sets inventory variables, so the value need not be the last one read.
        let own_definition =
            definitions.pop_if(|last| matches!(&last.var, Var::Data(data) if data == value));
        candidate.source = own_definition.and_then(|own_definition| own_definition.source);
    }
    let replaced = definitions.into_iter().rev().map(|definition| Candidate {
        source: definition.source,
        status: DefinitionStatus::Overridden,
        ..candidate.at_same_level(definition.var.binding())
    });
    Ok(replaced.collect())
}

/// Narrows definitions to the referenced path, and determines which of them make up `effective`,
/// the variable's binding. The winner comes first.
fn select_path(
    mut all: Vec<Candidate>,
    reference: &Reference,
    effective: Option<&Binding>,
) -> Vec<Candidate> {
    let Some(top) = all.first_mut() else { return all };
    top.status = DefinitionStatus::Merged;
    let top = Candidate { status: DefinitionStatus::Wins, has_path: false, ..top.clone() };
    let effective = match effective.and_then(|binding| reference.select(binding)) {
        Some(Binding::Source(node)) => Some(node),
        _ => None,
    };
    let mut selected: Vec<Candidate> = Vec::new();
    for candidate in all {
        let Some(binding) = reference.select(&candidate.binding) else { continue };
        let mut candidate = Candidate { binding, ..candidate };
        let is_used = candidate.status == DefinitionStatus::Merged
            || candidate
                .node()
                .zip(effective.as_ref())
                .is_some_and(|(part, all)| contributes_to(part, all));
        let has_winner = selected.iter().any(|other| other.status == DefinitionStatus::Wins);
        candidate.status = match (is_used, has_winner) {
            (true, false) => DefinitionStatus::Wins,
            (true, true) if !merge::stops_merging(&candidate.binding) => DefinitionStatus::Merged,
            _ => DefinitionStatus::Overridden,
        };
        selected.push(candidate);
    }
    // A dictionary replaces those below it even if it lacks the key.
    let winner = selected.iter().position(|other| other.status == DefinitionStatus::Wins);
    let winner = winner.map_or(top, |index| selected.remove(index));
    selected.insert(0, winner);
    selected
}

/// Returns true if a value of `part` survives in `whole`, which is the result of merging.
fn contributes_to(part: &Node, whole: &Node) -> bool {
    match (part.data(), whole.data()) {
        (Data::Map(parts), Data::Map(entries)) => parts.iter().any(|(key, part)| {
            let key = key.raw_value();
            entries
                .iter()
                .any(|(other, whole)| other.raw_value() == key && contributes_to(part, whole))
        }),
        _ => {
            let (first, second) = (part.place(), whole.place());
            (first.line, first.column, first.source.path())
                == (second.line, second.column, second.source.path())
                && part.raw_value() == whole.raw_value()
        }
    }
}
