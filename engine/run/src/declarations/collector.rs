//! Receives the declarations of an offline run, and answers its queries from a snapshot.

use super::spool::{self, Index, MissingRoleCall};
use super::{Declaration, Preflight, RecordedResult, Settings, Snapshot};
use language::confinement::Identity;
use language::locks::lock;
use protocol::model::text::Text;
use protocol::value::Value;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// The content of a file as it is compared, and the text to show instead if it cannot be shown.
pub(crate) type FileContent = (Value, Option<Arc<Text>>);

/// The variables whose definitions differ between the revisions.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ChangedVariables {
    /// Their names.
    pub names: BTreeSet<String>,
    /// Those that a file of the project reads.
    pub with_readers: BTreeSet<String>,
    /// The `names`, and the variables that are derived from them.
    pub dependents: BTreeSet<String>,
    /// The absolute paths of all changed files.
    pub files: Vec<PathBuf>,
}

/// Writes out what the tasks of an offline run declare.
pub struct Collector {
    pub(crate) changed_variables: ChangedVariables,
    snapshot: Option<Snapshot>,
    state: Mutex<State>,
    preflight: Option<Mutex<Preflight>>,
    /// The content of the files that tasks copy. Every host copies the same ones.
    pub(crate) file_cache: Mutex<HashMap<PathBuf, FileContent>>,
}

struct State {
    out: BufWriter<Box<dyn Write + Send>>,
    /// The first error from writing.
    write_result: io::Result<()>,
    index: Index,
    /// The line numbers of the written declarations, by their digest and a hash of their origin.
    lines: HashMap<(u128, u64), u32>,
    /// The handler that each host has started last.
    running_handlers: HashMap<String, usize>,
    /// The handlers of the current play that every apply may trigger, as host and number.
    recurring_handlers: HashSet<(String, usize)>,
    /// How often each host has made each query.
    query_counts: HashMap<(String, String), usize>,
    /// The unreadable sources of variables that have been declared, as host and digest.
    unreadable: BTreeSet<(String, String)>,
    /// The hosts that have reached a task of the current play.
    started_hosts: HashSet<String>,
    /// The location of the task whose changes a variable reports, by host and variable.
    registering_tasks: HashMap<(String, String), Option<String>>,
}

impl std::fmt::Debug for Collector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Collector")
    }
}

impl Collector {
    /// Creates a collector that writes to `out`, in the format that `compare` reads.
    pub fn new(out: Box<dyn Write + Send>, snapshot: Option<Snapshot>) -> Collector {
        let state = State {
            out: BufWriter::new(out),
            write_result: Ok(()),
            index: Index::default(),
            lines: HashMap::new(),
            running_handlers: HashMap::new(),
            recurring_handlers: HashSet::new(),
            query_counts: HashMap::new(),
            unreadable: BTreeSet::new(),
            started_hosts: HashSet::new(),
            registering_tasks: HashMap::new(),
        };
        Collector {
            snapshot,
            state: Mutex::new(state),
            preflight: None,
            changed_variables: ChangedVariables::default(),
            file_cache: Mutex::default(),
        }
    }

    /// Also records how these variables are defined, and which tasks read them.
    #[must_use]
    pub fn watching(self, changed_variables: ChangedVariables) -> Collector {
        Collector { changed_variables, ..self }
    }

    /// Creates a collector that gathers a [`Preflight`] instead of declarations.
    pub fn for_preflight() -> Collector {
        Collector {
            preflight: Some(Mutex::default()),
            ..Collector::new(Box::new(io::sink()), None)
        }
    }

    /// Returns what a collector from [`Collector::for_preflight`] has gathered.
    pub fn take_preflight(&self) -> Preflight {
        self.preflight.as_ref().map(|found| std::mem::take(&mut *lock(found))).unwrap_or_default()
    }

    pub(crate) fn is_preflight(&self) -> bool {
        self.preflight.is_some()
    }

    /// Does nothing unless this collector gathers a preflight.
    pub(crate) fn update_preflight(&self, update: impl FnOnce(&mut Preflight)) {
        if let Some(found) = &self.preflight {
            update(&mut lock(found));
        }
    }

    /// Completes the output after the run has ended.
    ///
    /// # Errors
    /// Fails if any of the output could not be written.
    pub fn finish(&self) -> io::Result<()> {
        let state = &mut *lock(&self.state);
        std::mem::replace(&mut state.write_result, Ok(()))?;
        spool::write_index(&mut state.out, &state.index)
    }

    pub(crate) fn begin_play(&self, name: &str, hosts: &[String]) {
        self.update_preflight(Preflight::begin_play);
        let state = &mut *lock(&self.state);
        state.index.plays.push((name.to_owned(), hosts.to_vec()));
        state.recurring_handlers.clear();
        state.started_hosts.clear();
    }

    /// Records a host's connection variables, unless an earlier play has.
    pub(crate) fn set_host_settings(&self, host: &str, settings: Settings) {
        lock(&self.state).index.host_settings.entry(host.to_owned()).or_insert(settings);
    }

    /// Returns true the first time that it is called for a host in the current play.
    pub(crate) fn is_first_task(&self, host: &str) -> bool {
        lock(&self.state).started_hosts.insert(host.to_owned())
    }

    /// Records the definitions of changed variables, unless an earlier play of the playbook has them.
    pub(crate) fn add_definitions(&self, host: &str, playbook: &Path, definitions: Settings) {
        let index = &mut lock(&self.state).index;
        let digests = index
            .variables
            .entry(host.to_owned())
            .or_default()
            .entry(playbook.display().to_string())
            .or_default();
        for (name, definition) in definitions {
            digests.entry(name.clone()).or_insert_with(|| definition.digest.clone());
            index
                .definitions
                .entry(name)
                .or_default()
                .entry(definition.digest)
                .or_insert(definition.shown);
        }
    }

    /// Records the task that has registered a variable. Pass `None` if `changed_when` decides its result.
    pub(crate) fn set_registering_task(&self, host: &str, name: &str, location: Option<&String>) {
        lock(&self.state)
            .registering_tasks
            .insert((host.to_owned(), name.to_owned()), location.cloned());
    }

    pub(crate) fn registering_task(&self, host: &str, name: &str) -> Option<String> {
        lock(&self.state).registering_tasks.get(&(host.to_owned(), name.to_owned()))?.clone()
    }

    /// Records that every apply may trigger these handlers on a host.
    pub(crate) fn add_recurring_handlers(&self, host: &str, handlers: Vec<usize>) {
        let handlers = handlers.into_iter().map(|number| (host.to_owned(), number));
        lock(&self.state).recurring_handlers.extend(handlers);
    }

    pub(crate) fn is_recurring_handler(&self, host: &str, number: usize) -> bool {
        lock(&self.state).recurring_handlers.contains(&(host.to_owned(), number))
    }

    /// Returns the systemd unit of which `name` is an alias, according to the recorded host facts.
    pub(crate) fn aliased_unit(&self, host: &str, name: &str) -> Option<String> {
        self.snapshot.as_ref()?.aliased_unit(host, name).map(str::to_owned)
    }

    /// Records that a host starts a handler, and returns its number. With `None`, returns the number
    /// of the handler that the host is running.
    pub(crate) fn running_handler(&self, host: &str, started: Option<usize>) -> Option<usize> {
        let handlers = &mut lock(&self.state).running_handlers;
        handlers.extend(started.map(|number| (host.to_owned(), number)));
        handlers.get(host).copied()
    }

    /// Appends a declaration to those of a host, in the current play.
    pub(crate) fn add(&self, host: &str, mut declaration: Declaration) {
        let digest = u128::from_str_radix(declaration.identity().digest(), 16).unwrap_or_default();
        // A handler that becomes recurring differs, although it declares the same.
        let digest = digest ^ u128::from(declaration.is_recurring);
        let state = &mut *lock(&self.state);
        declaration.origin.play = state.index.plays.len().saturating_sub(1);
        if let Some(context) = declaration.role_context.take() {
            state.index.missing_role_calls.insert(MissingRoleCall {
                role: declaration.resource.name.clone(),
                playbook: declaration.origin.playbook.clone(),
                host: host.to_owned(),
                context,
            });
        }
        let shown = (&declaration.origin, &declaration.resource, &declaration.shown_name);
        let line_key = (digest, spool::hash_of(shown));
        let next = u32::try_from(state.lines.len()).unwrap_or(u32::MAX);
        let number = *state.lines.entry(line_key).or_insert(next);
        if number == next && state.write_result.is_ok() {
            state.index.text_hashes.insert(declaration.origin.text_hash);
            state.index.sources.extend(declaration.origin.source.clone());
            state.write_result = spool::write_declaration(&mut state.out, &declaration, digest);
        }
        match state.index.hosts.get_mut(host) {
            Some(numbers) => numbers.push(number),
            None => _ = state.index.hosts.insert(host.to_owned(), vec![number]),
        }
    }

    /// Returns true the first time that it is called for this host and source of variables.
    pub(crate) fn is_new_source(&self, host: &str, source: &Identity) -> bool {
        lock(&self.state).unreadable.insert((host.to_owned(), source.digest().to_owned()))
    }

    /// Returns the recorded result of a host's query. A repeated query gets the next result.
    pub(crate) fn recorded_result(&self, host: &str, query: &str) -> Option<&RecordedResult> {
        let results = self.snapshot.as_ref()?.results(host, query);
        if results.len() < 2 {
            return results.first().copied();
        }
        let counts = &mut lock(&self.state).query_counts;
        let count = counts.entry((host.to_owned(), query.to_owned())).or_default();
        *count += 1;
        results.get(*count - 1).or(results.last()).copied()
    }
}
