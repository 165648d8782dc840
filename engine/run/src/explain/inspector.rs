//! Collects the answer to a question while a run evaluates its plays and tasks.

use super::MISSING_FACT;
use super::answer::{Evaluation, Explanation, Runs, TaskUse, Variable, Viewpoint};
use super::grouping::{self, Observation};
use super::history::{Assignment, AssignmentKind, History};
use super::location::Locations;
use super::notes::Notes;
use super::reference::Reference;
use super::variable::{Detail, Explainer, Input};
use crate::vars::{Fleet, HostScope, UncertainNames};
use indexmap::{IndexMap, IndexSet};
use language::confinement::describe_identities;
use language::locks::{lock, read};
use language::template::{Binding, Templates};
use language::yaml::Node;
use playbook::{Task, Vars};
use protocol::change::ResourcePattern;
use protocol::value::{SECRET_PLACEHOLDER, Value};
use std::collections::{BTreeSet, HashSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// What to explain.
#[derive(Debug, Clone)]
pub enum Subject {
    /// A variable.
    Variable(Reference),
    /// The tasks that manage a resource.
    Resource(ResourcePattern),
    /// The selected tasks, with the variables that they read.
    Tasks,
}

/// The input of `engine explain`.
#[derive(Debug, Clone)]
pub struct Question {
    /// The hosts to explain.
    pub hosts: Vec<String>,
    /// What to explain.
    pub subject: Subject,
    /// Selects tasks by name, with `*` and `?` as wildcards, or by `FILE:LINE`.
    pub task: Option<String>,
    /// The variables of all `-e` options in order, including overridden ones.
    pub extra_vars: Vars,
}

/// A task as one host reaches it, for one loop item.
pub(crate) struct TaskVisit<'a> {
    pub(crate) templates: &'a Templates,
    pub(crate) scope: &'a HostScope,
    pub(crate) task: &'a Task,
    pub(crate) name: &'a str,
    /// The label of the loop item.
    pub(crate) item: Option<String>,
}

/// What a task would do, with secrets marked.
pub(crate) struct RenderedTask {
    pub(crate) runs: Runs,
    pub(crate) reason: Option<String>,
    pub(crate) arguments: Value,
    /// The content, with its secrets already masked.
    pub(crate) content: Option<String>,
    pub(crate) error: Option<String>,
    /// True if the content has placeholders for unknown values.
    pub(crate) is_partial: bool,
    pub(crate) inputs: Vec<Input>,
    /// The scope of the inputs, which includes the variables that only template files have.
    pub(crate) scope: HostScope,
}

/// The results for one host.
#[derive(Default)]
struct HostRecord {
    values: Vec<Observation<Variable>>,
    task_values: Vec<Observation<Variable>>,
    tasks: Vec<Observation<TaskUse>>,
    /// The variable at the start of the current play, in brief.
    at_play_start: Option<Variable>,
    /// The variable in the latest task that saw another value: in brief, and as it is reported.
    in_latest_task: Option<(Variable, Variable)>,
    is_in_play: bool,
    /// The paths of the steps that the host has reached.
    reached: HashSet<Arc<str>>,
}

/// Answers a question from the plays and tasks of one run.
pub struct Inspector {
    question: Question,
    records: IndexMap<String, Mutex<HostRecord>>,
    pub(crate) history: History,
    pub(crate) notes: Notes,
    locations: Locations,
    /// The directory of the latest play.
    playbook_dir: Mutex<PathBuf>,
    secret_names: Mutex<BTreeSet<String>>,
    /// The hosts whose missing facts may be why an answer is incomplete.
    hosts_without_facts: Mutex<IndexSet<String>>,
}

impl fmt::Debug for Inspector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Inspector({:?})", self.question.subject)
    }
}

impl Inspector {
    /// Creates an inspector that has seen nothing yet.
    pub fn new(question: Question) -> Inspector {
        Inspector {
            records: question.hosts.iter().map(|host| (host.clone(), Mutex::default())).collect(),
            question,
            history: History::default(),
            notes: Notes::default(),
            locations: Locations::new(),
            playbook_dir: Mutex::default(),
            secret_names: Mutex::default(),
            hosts_without_facts: Mutex::default(),
        }
    }

    /// Returns the variables that `no_log` has made secret during the run. Unless the run treated
    /// them as secret from its start, the explanation may reveal them and must be discarded.
    pub fn secret_names(&self) -> BTreeSet<String> {
        lock(&self.secret_names).clone()
    }

    /// Returns the hosts whose facts could complete the explanation.
    pub fn hosts_without_facts(&self) -> Vec<String> {
        lock(&self.hosts_without_facts).iter().cloned().collect()
    }

    pub(crate) fn question(&self) -> &Question {
        &self.question
    }

    /// Returns true if the question is about this host.
    pub(crate) fn includes_host(&self, host: &str) -> bool {
        self.records.contains_key(host)
    }

    pub(crate) fn add_secret_names(&self, names: impl IntoIterator<Item = String>) {
        lock(&self.secret_names).extend(names);
    }

    /// Records a variable that `include_vars` loads for the scope's host.
    pub(crate) fn record_included(&self, scope: &HostScope, name: &str, node: &Node) {
        let (location, binding) = (node.place().clone(), Binding::Source(node.clone()));
        let assignment = Assignment { kind: AssignmentKind::IncludeVars, location, binding };
        self.history.record(scope.host_name().unwrap_or_default(), name, assignment);
        self.add_secret_names(scope.hidden.then(|| name.to_owned()));
    }

    /// Returns true between the start and the end of a play for this host.
    pub(crate) fn is_in_play(&self, host: &str) -> bool {
        self.records.get(host).is_some_and(|record| lock(record).is_in_play)
    }

    /// Records that a host has reached a step. Returns false if it had reached it before.
    pub(crate) fn mark_reached(&self, host: &str, step: &Arc<str>) -> bool {
        self.records.get(host).is_some_and(|record| lock(record).reached.insert(step.clone()))
    }

    /// Returns true if the question selects this task, or no particular task. `name` is its rendered
    /// name, prefixed with its `role`.
    pub(crate) fn selects_task(&self, task: &Task, name: &str, role: Option<&str>) -> bool {
        let Some(selector) = &self.question.task else { return true };
        let raw_name = task.name.as_ref().and_then(Node::as_str);
        let without_role = role.and_then(|role| name.strip_prefix(role)?.strip_prefix(" : "));
        let mut names = [Some(name), without_role, raw_name].into_iter().flatten();
        let is_at_location = |(file, line): (&str, &str)| {
            let (selected_file, task_file) = (Path::new(file), task.place.source.path());
            line.parse() == Ok(task.place.line)
                && Path::new(&self.locations.relative_path(task_file))
                    .ends_with(self.locations.relative_path(selected_file))
        };
        names.any(|name| name == selector || protocol::wildcard::matches(selector, name))
            || selector.rsplit_once(':').is_some_and(is_at_location)
    }

    /// Returns the variable if the question is about its value outside any particular task.
    fn play_level_variable(&self) -> Option<&Reference> {
        match &self.question.subject {
            Subject::Variable(reference) if self.question.task.is_none() => Some(reference),
            _ => None,
        }
    }

    fn detail(&self) -> Detail {
        if self.records.len() == 1 { Detail::Full } else { Detail::Brief }
    }

    fn host_record(&self, scope: &HostScope) -> Option<(&String, &Mutex<HostRecord>)> {
        self.records.get_key_value(scope.host_name()?)
    }

    /// Calls `explain` with an explainer for a scope. Returns its result, and the other hosts whose
    /// variables were read.
    fn with_explainer<T>(
        &self,
        templates: &Templates,
        task: Option<&Task>,
        detail: Detail,
        explain: impl FnOnce(&mut Explainer<'_>) -> T,
    ) -> (T, IndexSet<String>) {
        let playbook_dir = lock(&self.playbook_dir).clone();
        let mut explainer = Explainer {
            templates,
            history: &self.history,
            locations: &self.locations,
            notes: &self.notes,
            extra_vars: &self.question.extra_vars,
            playbook_dir: &playbook_dir,
            task,
            detail,
            explained: Default::default(),
            other_hosts: IndexSet::new(),
            passwords: IndexSet::new(),
        };
        (explain(&mut explainer), explainer.other_hosts)
    }

    /// Explains a variable. If its value is unknown, records which hosts lack facts.
    fn answer_variable(
        &self,
        templates: &Templates,
        scope: &HostScope,
        task: Option<&Task>,
        reference: &Reference,
    ) -> Variable {
        let explain = |explainer: &mut Explainer<'_>| explainer.explain_variable(scope, reference);
        let (variable, other_hosts) = self.with_explainer(templates, task, self.detail(), explain);
        if matches!(variable.evaluation, Evaluation::Unknown { .. }) {
            self.record_missing_facts(scope, &other_hosts);
        }
        variable
    }

    fn brief_variable(
        &self,
        templates: &Templates,
        scope: &HostScope,
        task: Option<&Task>,
        reference: &Reference,
    ) -> Variable {
        let explain = |explainer: &mut Explainer<'_>| explainer.explain_variable(scope, reference);
        self.with_explainer(templates, task, Detail::Brief, explain).0
    }

    /// Records which of the scope's host and `other_hosts` lacked a fact that a template read.
    fn record_missing_facts(&self, scope: &HostScope, other_hosts: &IndexSet<String>) {
        let hosts = scope.host_name().into_iter().chain(other_hosts.iter().map(String::as_str));
        let hosts_lacking_facts = hosts
            .filter(|host| read(&scope.fleet.host_variables(host).open).has_read_missing_fact());
        for host in hosts_lacking_facts {
            let sources = HostScope::of_host(&scope.fleet, host).hidden_sources();
            if sources.unreadable.iter().all(|(source, _)| source.marker.is_none()) {
                lock(&self.hosts_without_facts).extend([host.to_owned()]);
            } else {
                let note = "facts are gathered only with `--facts always`, because a file that cannot be read may set how to connect";
                self.notes.add(note.to_owned());
            }
        }
    }

    /// Adds a note if variables of any name may have been set by something that could not be
    /// evaluated. Returns true in that case.
    fn note_unknown_definitions(&self, scope: &HostScope) -> bool {
        let origin =
            scope.host.as_ref().and_then(|host| read(&host.open).any_variable_origin().cloned());
        if let Some(origin) = &origin {
            self.notes.add(format!("tasks may also see unknown variables, {origin}"));
        }
        origin.is_some()
    }

    /// Starts a play for the scope's host, and explains the variable as the play sees it.
    pub(crate) fn start_play(&self, templates: &Templates, scope: &HostScope) {
        let Some((host, record)) = self.host_record(scope) else { return };
        let mut record = lock(record);
        record.is_in_play = true;
        let Some(reference) = self.play_level_variable() else { return };
        let result = self.answer_variable(templates, scope, None, reference);
        if self.note_unknown_definitions(scope) {
            self.record_missing_facts(scope, &IndexSet::new());
        }
        record.at_play_start = Some(match self.detail() {
            Detail::Brief => result.clone(),
            Detail::Full => self.brief_variable(templates, scope, None, reference),
        });
        let viewpoint = scope.play.as_ref().map(|play| Viewpoint {
            play: play.name.clone(),
            task: None,
            place: self.locations.file_and_line(&play.play.place),
            item: None,
        });
        record.values.push(Observation { host: host.clone(), viewpoint, result });
    }

    /// Completes a play for the scope's host.
    pub(crate) fn end_play(&self, scope: &HostScope) {
        let Some((_, record)) = self.host_record(scope) else { return };
        let mut record = lock(record);
        record.is_in_play = false;
        if self.question.task.is_some() {
            return;
        }
        let has_unknown_definitions = self.note_unknown_definitions(scope);
        if self.play_level_variable().is_none() {
            if has_unknown_definitions {
                self.record_missing_facts(scope, &IndexSet::new());
            }
            return;
        }
        let is_unknown = |observation: &Observation<Variable>| {
            matches!(observation.result.evaluation, Evaluation::Unknown { .. })
        };
        if (has_unknown_definitions || record.task_values.iter().any(is_unknown))
            && scope.host.as_ref().is_some_and(|host| read(&host.open).has_read_missing_fact())
        {
            self.notes
                .add("what tasks see may depend on facts, which `--facts always` gathers".into());
        }
    }

    /// Records the directory whose `group_vars/` and `host_vars/` the run has switched to.
    pub(crate) fn enter_playbook_dir(&self, directory: &Path) {
        directory.clone_into(&mut lock(&self.playbook_dir));
    }

    /// Returns the play, task and loop item in which a result was observed.
    fn viewpoint(&self, visit: &TaskVisit<'_>) -> Option<Viewpoint> {
        Some(Viewpoint {
            play: visit.scope.play.as_ref()?.name.clone(),
            task: Some(visit.name.to_owned()),
            place: self.locations.file_and_line(&visit.task.place),
            item: visit.item.clone(),
        })
    }

    /// Records the variable if a task sees another value or definition than the start of its play.
    pub(crate) fn compare_with_play(&self, visit: &TaskVisit<'_>, reference: &Reference) {
        let TaskVisit { templates, scope, task, .. } = *visit;
        let Some((host, record)) = self.host_record(scope) else { return };
        let mut record = lock(record);
        // Compare the unmasked value, because masking alone is not a difference.
        let brief =
            self.brief_variable(templates, &scope.with_no_log(false), Some(task), reference);
        if record.at_play_start.as_ref() == Some(&brief) || is_absent(&brief) {
            return;
        }
        let result = match record.in_latest_task.take() {
            Some((latest, result)) if latest == brief => result,
            // Request facts, which need a connection, only if the variable is undefined at the
            // start of the play.
            _ if record.at_play_start.as_ref().is_none_or(is_absent) => {
                self.answer_variable(templates, scope, Some(task), reference)
            }
            _ => {
                let explain =
                    |explainer: &mut Explainer<'_>| explainer.explain_variable(scope, reference);
                self.with_explainer(templates, Some(task), self.detail(), explain).0
            }
        };
        record.in_latest_task = Some((brief, result.clone()));
        let viewpoint = self.viewpoint(visit);
        record.task_values.push(Observation { host: host.clone(), viewpoint, result });
    }

    /// Explains the variable as a selected task sees it.
    pub(crate) fn explain_in_task(&self, visit: &TaskVisit<'_>, reference: &Reference) {
        let Some((host, record)) = self.host_record(visit.scope) else { return };
        let result =
            self.answer_variable(visit.templates, visit.scope, Some(visit.task), reference);
        if self.note_unknown_definitions(visit.scope) {
            self.record_missing_facts(visit.scope, &IndexSet::new());
        }
        let viewpoint = self.viewpoint(visit);
        lock(record).values.push(Observation { host: host.clone(), viewpoint, result });
    }

    /// Records what a task does, and explains the variables that it reads.
    pub(crate) fn explain_task(&self, visit: &TaskVisit<'_>, rendered: RenderedTask) {
        let Some((host, record)) = self.host_record(visit.scope) else { return };
        let explain = |explainer: &mut Explainer<'_>| {
            explainer.explain_inputs(&rendered.scope, &rendered.inputs)
        };
        let ((variables, truncated), other_hosts) =
            self.with_explainer(visit.templates, Some(visit.task), self.detail(), explain);
        let is_unknown = self.note_unknown_definitions(visit.scope)
            || rendered.runs == Runs::Maybe
            || rendered.is_partial
            || rendered.arguments.first_unknown().is_some();
        if is_unknown {
            self.record_missing_facts(visit.scope, &other_hosts);
        }
        let is_hidden = visit.scope.hidden;
        let masked = |text: String| if is_hidden { SECRET_PLACEHOLDER.to_owned() } else { text };
        let arguments =
            if is_hidden { rendered.arguments.into_secret() } else { rendered.arguments };
        let result = TaskUse {
            module: visit.task.action.module.clone(),
            runs: rendered.runs,
            reason: rendered.reason.as_deref().map(describe_identities),
            arguments: arguments.redacted().to_json(),
            content: rendered.content.map(masked),
            error: rendered.error.as_deref().map(describe_identities).map(masked),
            variables,
            truncated,
        };
        let viewpoint = self.viewpoint(visit);
        lock(record).tasks.push(Observation { host: host.clone(), viewpoint, result });
    }

    /// Returns the explanation, after the last play.
    pub(crate) fn finish(&self, templates: &Templates, fleet: &Arc<Fleet>) -> Explanation {
        let (mut values, mut task_values, mut tasks) = (Vec::new(), Vec::new(), Vec::new());
        for (host, record) in &self.records {
            let has_result = {
                let record = lock(record);
                !record.values.is_empty() || !record.tasks.is_empty()
            };
            if !has_result && self.play_level_variable().is_some() {
                if !fleet.host_variables(host).has_gathered_facts() {
                    fleet.add_uncertain_variables(host, UncertainNames::Facts, MISSING_FACT.into());
                }
                self.start_play(templates, &HostScope::of_host(fleet, host));
            } else if !has_result {
                // The task may be in a file whose name depends on a fact.
                self.record_missing_facts(&HostScope::of_host(fleet, host), &IndexSet::new());
            }
            let mut record = std::mem::take(&mut *lock(record));
            // Omit the plays in which the variable is undefined, so that the others stand out.
            if self.question.task.is_none()
                && record.values.iter().any(|observation| !is_absent(&observation.result))
            {
                record.values.retain(|observation| !is_absent(&observation.result));
            }
            values.append(&mut record.values);
            task_values.append(&mut record.task_values);
            tasks.append(&mut record.tasks);
        }
        let group = match self.detail() {
            Detail::Full => grouping::by_explanation,
            Detail::Brief => grouping::by_value,
        };
        Explanation {
            values: group(values),
            task_values: group(task_values),
            tasks: grouping::by_task(tasks),
            notes: self.notes.take(),
        }
    }
}

/// Returns true if nothing defines a variable.
fn is_absent(variable: &Variable) -> bool {
    variable.definitions.is_empty() && matches!(variable.evaluation, Evaluation::Undefined { .. })
}
