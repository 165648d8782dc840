//! Explains variables in one scope: their values, their definitions, and what they are built from.

use super::answer::{Evaluation, Variable};
use super::definitions::{Candidate, Secrecy};
use super::history::History;
use super::location::Locations;
use super::notes::Notes;
use super::reads::{self, Reads};
use super::reference::{Key, Reference, is_template};
use crate::vars::HostScope;
use indexmap::IndexSet;
use language::confinement::describe_identities;
use language::diagnostic::{Kind, Result};
use language::source::{Source, SourceLocation};
use language::template::{Binding, Scope, Templates};
use language::yaml::{Data, Node};
use playbook::{FUNCTIONS, Task, Vars};
use protocol::hash_map::HashMap;
use protocol::value::Value;
use std::path::Path;
use std::sync::Arc;

/// A template may read a variable of every host, so only this many reads from `hostvars` are listed
/// for one value.
const MAX_OTHER_HOST_READS: usize = 20;
/// The renderer rejects deeper chains of variables.
const MAX_DEPTH: usize = 40;
const FACTS: &str = "ansible_facts";

/// How much of a variable is explained.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// The value and the definitions that provide it.
    Brief,
    /// Also the overridden definitions and the variables that it is built from.
    Full,
}

/// A part of a task that reads variables.
pub(crate) enum Input {
    Value(Node),
    /// A value that is passed as a password, so the variables that it reads are masked.
    Secret(Node),
    Condition(Node),
    /// A template file with its Jinja options.
    File(Source, Vec<(&'static str, String)>),
}

/// Builds the variables of one answer.
pub(super) struct Explainer<'a> {
    pub(super) templates: &'a Templates,
    pub(super) history: &'a History,
    pub(super) locations: &'a Locations,
    pub(super) notes: &'a Notes,
    /// The variables of all `-e` options, in order.
    pub(super) extra_vars: &'a Vars,
    /// The directory whose `group_vars/` and `host_vars/` are in use.
    pub(super) playbook_dir: &'a Path,
    pub(super) task: Option<&'a Task>,
    pub(super) detail: Detail,
    /// What each variable that is already explained has read.
    pub(super) explained: HashMap<Reference, Reads>,
    /// The hosts whose variables were read through `hostvars`.
    pub(super) other_hosts: IndexSet<String>,
    /// The variables that the task passes as passwords.
    pub(super) passwords: Reads,
}

/// The position of a variable in the tree of an answer.
#[derive(Clone, Copy)]
struct Position<'a> {
    /// The scope of the task or play.
    root: &'a HostScope,
    depth: usize,
    /// True below a variable that is declared secret, which its parts would reveal.
    is_masked: bool,
}

impl Explainer<'_> {
    pub(super) fn explain_variable(
        &mut self,
        scope: &HostScope,
        reference: &Reference,
    ) -> Variable {
        self.explain(Position { root: scope, depth: 0, is_masked: scope.hidden }, reference)
    }

    /// Explains the variables that a task reads. The flag is true if some are omitted.
    pub(super) fn explain_inputs(
        &mut self,
        scope: &HostScope,
        inputs: &[Input],
    ) -> (Vec<Variable>, bool) {
        let templates = self.templates;
        let is_complete = |value: Result<Value>| value.is_ok_and(|v| v.first_unknown().is_none());
        for input in inputs {
            if let Input::Secret(node) = input {
                let mut names = Vec::new();
                self.collect_names(node, &mut names);
                let (_, mut reads) = reads::record(scope.template_scope(), None, |recording| {
                    templates.render_value(node, recording)
                });
                add_defined_variables(&mut reads, scope, None, &names);
                self.passwords.extend(reads);
            }
        }
        let mut template_names = Vec::new();
        let mut unreached_names = Vec::new();
        let ((), mut reads) = reads::record(scope.template_scope(), None, |recording| {
            for input in inputs {
                let start = template_names.len();
                let was_finished = match input {
                    Input::Value(node) | Input::Secret(node) => {
                        self.collect_names(node, &mut template_names);
                        is_complete(templates.render_value(node, recording))
                    }
                    Input::Condition(node) => {
                        let text = node.as_str().unwrap_or_default();
                        template_names.extend(self.names_in(text, node.place(), true));
                        templates.evaluate_condition(node, recording).is_ok()
                    }
                    Input::File(file, options) => {
                        let location =
                            SourceLocation { source: file.clone(), line: 1, column: 1, length: 0 };
                        template_names.extend(self.names_in(file.text(), &location, false));
                        is_complete(templates.render_file(file, options, recording))
                    }
                };
                if !was_finished {
                    unreached_names.extend_from_slice(&template_names[start..]);
                }
            }
        });
        add_defined_variables(&mut reads, scope, None, &unreached_names);
        self.other_hosts.extend(reads.iter().filter_map(|read| read.host.clone()));
        let is_encrypted =
            |input: &Input| matches!(input, Input::File(file, _) if file.is_secret());
        let is_masked = scope.hidden || inputs.iter().any(is_encrypted);
        self.explain_reads(
            Position { root: scope, depth: 0, is_masked },
            None,
            &reads,
            &template_names,
        )
    }

    /// Explains one variable: its value, its definitions and, recursively, the variables it reads.
    fn explain(&mut self, position: Position<'_>, reference: &Reference) -> Variable {
        let scope = reference_scope(position.root, reference);
        let is_masked = position.is_masked
            || scope.is_secret(&reference.name)
            || self.passwords.contains(reference);
        let (value, mut reads) = self.evaluate(&scope, reference);
        let mut variable = Variable {
            name: reference.to_string(),
            evaluation: evaluation(&value, is_masked),
            definitions: Vec::new(),
            built_from: Vec::new(),
            truncated: false,
            repeated: self.explained.contains_key(reference),
        };
        if variable.repeated {
            return variable;
        }
        for cause in scope.hidden_sources().doubts(&scope, &reference.name) {
            self.notes.add_cause(cause);
        }
        let candidates = self.candidates(&scope, reference);
        let secrecy = match &value {
            _ if is_masked => Secrecy::All,
            Ok(value) => Secrecy::Value(value),
            Err(error) if error.kind == Kind::Undefined => Secrecy::Value(&Value::Null),
            Err(_) => Secrecy::Undetermined,
        };
        variable.definitions = self.describe(&candidates, reference, &secrecy);
        let nodes: Vec<&Node> = candidates.iter().filter_map(Candidate::effective_node).collect();
        let mut template_names = Vec::new();
        if self.detail == Detail::Full {
            nodes.iter().for_each(|node| self.collect_names(node, &mut template_names));
        }
        if !matches!(variable.evaluation, Evaluation::Known { .. }) {
            add_defined_variables(&mut reads, &scope, reference.host.as_ref(), &template_names);
        }
        reads.retain(|read| (&read.host, &read.name) != (&reference.host, &reference.name));
        self.other_hosts.extend(reads.iter().filter_map(|read| read.host.clone()));
        self.explained.insert(reference.clone(), reads.clone());
        if self.detail == Detail::Brief {
            return variable;
        }
        if position.depth >= MAX_DEPTH {
            return Variable { truncated: !reads.is_empty(), ..variable };
        }
        let is_masked = is_masked || nodes.iter().any(|node| node.place().source.is_secret());
        let child_position = Position { depth: position.depth + 1, is_masked, ..position };
        (variable.built_from, variable.truncated) =
            self.explain_reads(child_position, reference.host.as_ref(), &reads, &template_names);
        variable
    }

    /// Renders a reference as a task would, and returns the variables that were read.
    fn evaluate(&self, scope: &HostScope, reference: &Reference) -> (Result<Value>, Reads) {
        let render = |recording: &Arc<dyn Scope>| {
            scope
                .error()
                .map_or_else(|| self.templates.render_value(&reference.template(), recording), Err)
        };
        reads::record(scope.template_scope(), reference.host.clone(), render)
    }

    /// Explains the variables that a template uses directly. `reads` also has those that they are
    /// built from in turn. `template_names` has the names in the template's text, and `host` is the
    /// host that it was rendered for through `hostvars`. The flag is true if variables are omitted.
    fn explain_reads(
        &mut self,
        position: Position<'_>,
        host: Option<&String>,
        reads: &Reads,
        template_names: &[String],
    ) -> (Vec<Variable>, bool) {
        let (mut variables, mut indirect) = (Vec::new(), Reads::new());
        let mut other_host_reads = 0;
        for read in &with_facts_by_name(reads, host, template_names) {
            let is_same_host = read.host.as_ref() == host;
            let is_in_template =
                is_same_host && read.keys.is_empty() && template_names.contains(&read.name);
            if !is_in_template && indirect.contains(read) {
                continue;
            }
            // The renderer also looks up the names of functions.
            let is_variable = is_in_template && !FUNCTIONS.contains(&read.name.as_str());
            if is_same_host
                && !is_variable
                && reference_scope(position.root, read).lookup(&read.name).is_none()
            {
                continue;
            }
            other_host_reads += usize::from(!is_same_host);
            if !is_same_host && other_host_reads > MAX_OTHER_HOST_READS {
                continue;
            }
            variables.push(self.explain(position, read));
            indirect.extend(self.explained.get(read).into_iter().flatten().cloned());
        }
        (variables, other_host_reads > MAX_OTHER_HOST_READS)
    }

    /// Appends the variable names in the templates of a node.
    fn collect_names(&self, node: &Node, names: &mut Vec<String>) {
        match node.data() {
            Data::Str(text) if is_template(text) => {
                names.extend(self.names_in(text, node.place(), false));
            }
            Data::List(items) => items.iter().for_each(|item| self.collect_names(item, names)),
            Data::Map(pairs) => {
                pairs.iter().for_each(|(_, value)| self.collect_names(value, names))
            }
            _ => {}
        }
    }

    /// Returns the variable names in a template or condition, and `ansible_facts.NAME` for each fact.
    fn names_in(&self, text: &str, location: &SourceLocation, is_condition: bool) -> Vec<String> {
        // A template with a syntax error reads nothing. Rendering it reports the error.
        let names = self.templates.variables_read(text, location, is_condition).unwrap_or_default();
        let facts = text.split(FACTS).skip(1).filter_map(|rest| {
            let rest = rest
                .strip_prefix('.')
                .or_else(|| rest.strip_prefix('[')?.strip_prefix(['\'', '"']))?;
            let name =
                rest.split(|letter: char| !letter.is_alphanumeric() && letter != '_').next()?;
            // This excludes methods, as in `ansible_facts.get('name')`.
            (!rest[name.len()..].starts_with('(')).then(|| format!("{FACTS}.{name}"))
        });
        names.read.into_iter().map(|(name, ..)| name).chain(facts).collect()
    }
}

/// Replaces a read of the whole `ansible_facts` with the facts that the template names, if any.
fn with_facts_by_name(reads: &Reads, host: Option<&String>, template_names: &[String]) -> Reads {
    let fact_names =
        template_names.iter().filter_map(|name| name.strip_prefix(FACTS)?.strip_prefix('.'));
    let fact_names: Vec<&str> = fact_names.collect();
    let mut expanded = Reads::new();
    for read in reads {
        if read.name == FACTS
            && read.keys.is_empty()
            && read.host.as_ref() == host
            && !fact_names.is_empty()
        {
            let keys = fact_names.iter().map(|name| vec![Key::Name((*name).to_owned())]);
            expanded.extend(keys.map(|keys| Reference { keys, ..read.clone() }));
        } else {
            expanded.insert(read.clone());
        }
    }
    expanded
}

/// Returns the scope in which a reference is evaluated.
fn reference_scope(root: &HostScope, reference: &Reference) -> HostScope {
    reference
        .host
        .as_ref()
        .map_or_else(|| root.clone(), |host| HostScope::of_host(&root.fleet, host))
}

/// Adds the defined variables among `names` to `reads`, for a template whose rendering stopped at
/// an error or an unknown value before it could read them.
fn add_defined_variables(
    reads: &mut Reads,
    scope: &HostScope,
    host: Option<&String>,
    names: &[String],
) {
    let is_value =
        |name: &&String| matches!(scope.lookup(name), Some(Binding::Value(_) | Binding::Source(_)));
    reads.extend(names.iter().filter(is_value).map(|name| Reference {
        host: host.cloned(),
        name: name.clone(),
        keys: Vec::new(),
    }));
}

/// Converts the result of rendering to its masked form.
fn evaluation(result: &Result<Value>, is_masked: bool) -> Evaluation {
    match result {
        Ok(value) => {
            let masked = if is_masked { value.clone().into_secret() } else { value.clone() };
            let json = masked.redacted().to_json();
            match value.first_unknown() {
                Some(cause) => {
                    Evaluation::Unknown { value: json, depends_on: describe_identities(cause) }
                }
                None => Evaluation::Known { value: json },
            }
        }
        // Messages may quote a key or a part of the definition.
        Err(error) if is_masked && error.kind == Kind::Undefined => Evaluation::Undefined {
            message: "the variable, or something that it uses, is undefined".to_owned(),
            hints: Vec::new(),
        },
        Err(_) if is_masked => {
            Evaluation::Error { message: "the secret value cannot be rendered".to_owned() }
        }
        Err(error) if error.kind == Kind::Undefined => {
            Evaluation::Undefined { message: error.summary.clone(), hints: error.hints.clone() }
        }
        Err(error) => Evaluation::Error { message: error.summary.clone() },
    }
}
