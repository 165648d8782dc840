//! The repository, inventory and playbook files that a run's tasks come from. Together they decide
//! which records on a machine belong to the run.

use super::skipped::definition_digest;
use crate::apply::run::{PlayOccurrence, Run};
use data_encoding::HEXLOWER;
use host::ledger::{InventoryId, RunScope, Stage, TaskSource};
use language::files::checkout::repository_root;
use language::files::project::Project;
use language::locks::{lock, read};
use playbook::controller_actions::traits;
use playbook::{Item, OPTIONAL_PLAY_VARIABLE, Play, Task, short_name};
use protocol::hash_map::HashMap;
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

/// Represents any list of hosts on the command line.
pub(super) const HOST_LIST: &str = "(host list)";

/// Where a run's tasks come from.
#[derive(Default)]
pub(crate) struct RunSource {
    playbooks: OnceLock<Playbooks>,
    /// The directory that inventory paths are relative to, and the inventory.
    inventory: OnceLock<(PathBuf, InventoryId)>,
    pub(super) former_inventories: Mutex<HashMap<String, BTreeSet<InventoryId>>>,
    position: Mutex<Position>,
    /// By the address of the task, which the entry keeps from being reused.
    definition_digests: Mutex<HashMap<usize, (Arc<Task>, String)>>,
}

#[derive(Default)]
struct Playbooks {
    directory: Option<PathBuf>,
    /// The files whose plays other projects may share.
    shared: BTreeSet<String>,
    plays: Vec<PlaySource>,
}

struct PlaySource {
    play: Arc<Play>,
    /// Identifies the play across runs.
    key: String,
    shared_file: Option<String>,
}

#[derive(Default)]
struct Position {
    play_index: usize,
    flushes_by_host: HashMap<String, usize>,
}

fn resolve(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

/// Returns true if a play may pass arguments to the playbooks that are imported after it.
fn sets_variables(play: &Play) -> bool {
    play.pre_tasks.iter().chain(&play.tasks).chain(&play.post_tasks).any(|item| {
        matches!(item, Item::Task(task) if traits(short_name(&task.action.module)).sets_variables)
    })
}

impl RunSource {
    /// Returns [`definition_digest`], computed once for all hosts.
    pub(crate) fn definition_digest(&self, task: &Arc<Task>) -> String {
        let mut digests = lock(&self.definition_digests);
        let entry = digests.entry(Arc::as_ptr(task).addr());
        entry.or_insert_with(|| (task.clone(), definition_digest(task))).1.clone()
    }

    /// Stores the run's playbooks and their plays.
    pub(crate) fn set_playbooks(
        &self,
        project: Option<&str>,
        paths: &[PathBuf],
        plays: Vec<PlayOccurrence>,
    ) {
        // A name that the user has chosen is meant to keep projects apart.
        let may_share = project == Some(Project::of(paths).name.as_str());
        let name_of = |path: &PathBuf| Project::of(std::slice::from_ref(path)).name;
        let mut playbooks = Playbooks {
            directory: paths.first().and_then(|path| Some(resolve(path).parent()?.to_owned())),
            shared: paths.iter().filter(|_| may_share).map(name_of).collect(),
            plays: Vec::new(),
        };
        let (mut counts, mut has_set_variables) = (HashMap::<String, usize>::default(), false);
        for PlayOccurrence { play, imports, .. } in plays {
            // With other arguments, the same file deploys something else.
            let has_arguments = imports.iter().any(|import| {
                has_set_variables
                    || import.vars.iter().any(|(name, _)| name != OPTIONAL_PLAY_VARIABLE)
            });
            has_set_variables |= imports.is_empty() && sets_variables(&play);
            let shared_file = (may_share && !has_arguments).then(|| name_of(&play.path));
            playbooks.shared.extend(shared_file.clone());
            let file = play.path.file_name().unwrap_or_default().to_string_lossy();
            let label =
                format!("{file}\n{}", play.name.as_ref().unwrap_or(&play.hosts).raw_value());
            let count = counts.entry(label.clone()).or_default();
            *count += 1;
            let key = HEXLOWER.encode(&Sha256::digest(format!("{label}\n{count}"))[..6]);
            playbooks.plays.push(PlaySource { play, key, shared_file });
        }
        self.playbooks.get_or_init(|| playbooks);
    }

    fn play_sources(&self) -> &[PlaySource] {
        self.playbooks.get().map_or(&[], |playbooks| &playbooks.plays)
    }

    pub(crate) fn plays(&self) -> impl Iterator<Item = &Arc<Play>> {
        self.play_sources().iter().map(|source| &source.play)
    }

    pub(crate) fn has_play_of(&self, stage: &Stage) -> bool {
        self.play_sources().iter().any(|play| play.key == stage.play)
    }

    pub(crate) fn begin_play(&self, play_index: usize) {
        *lock(&self.position) = Position { play_index, ..Position::default() };
    }

    /// Returns the file of the current play, if other projects may share it.
    pub(super) fn shared_file_of_play(&self) -> Option<String> {
        self.play_sources().get(lock(&self.position).play_index)?.shared_file.clone()
    }

    pub(crate) fn count_flush(&self, host: &str) {
        *lock(&self.position).flushes_by_host.entry(host.to_owned()).or_default() += 1;
    }

    /// Returns a host's position in the run.
    pub(crate) fn stage(&self, host: &str) -> Option<Stage> {
        let position = lock(&self.position);
        let play = self.play_sources().get(position.play_index)?.key.clone();
        Some(Stage { play, flushes: position.flushes_by_host.get(host).copied().unwrap_or(0) })
    }
}

impl Run {
    pub(super) fn inventory_root_and_id(&self) -> &(PathBuf, InventoryId) {
        self.records.source.inventory.get_or_init(|| {
            let playbooks = self.records.source.playbooks.get();
            let directory = playbooks.and_then(|playbooks| playbooks.directory.clone());
            let directory = directory.unwrap_or_else(|| resolve(Path::new(".")));
            let root = repository_root(&directory).unwrap_or(&directory).to_owned();
            let current = read(&self.fleet.inventory);
            let files: BTreeSet<&PathBuf> =
                current.hosts.values().filter_map(|host| host.source.as_ref()).collect();
            let describe = |source: &PathBuf| {
                if inventory::is_host_list(&source.to_string_lossy()) {
                    return HOST_LIST.to_owned();
                }
                // `-i production` and `-i production/hosts` are the same inventory.
                let mut inside = files.iter().copied().filter(|file| file.starts_with(source));
                let source = inside.next().filter(|_| inside.next().is_none()).unwrap_or(source);
                // Two inventories may link to one script, and differ in the variables beside it.
                let source = Path::new(".").join(source);
                let path =
                    match source.parent().zip(source.file_name()).filter(|_| !source.is_dir()) {
                        Some((directory, name)) => resolve(directory).join(name),
                        None => resolve(&source),
                    };
                path.strip_prefix(&root).unwrap_or(&path).display().to_string()
            };
            let sources: BTreeSet<String> = current.sources.iter().map(describe).collect();
            (root, sources.into_iter().collect())
        })
    }

    pub(crate) fn inventory_id(&self) -> &InventoryId {
        &self.inventory_root_and_id().1
    }

    /// Returns true if tags, `--target` or `--start-at-task` leave out tasks.
    fn selects_tasks(&self) -> bool {
        let selection = &self.compiler.selection;
        !selection.skip.is_empty()
            || selection.only.iter().any(|tag| tag != "all")
            || self.options.start_at.is_some()
            || !self.options.targets.is_empty()
    }

    /// Returns the source of the task that `host` is running, for the record of `machine`.
    pub(crate) fn task_source(&self, host: &str, machine: &str) -> TaskSource {
        let source = &self.records.source;
        TaskSource {
            inventory: self.inventory_id().clone(),
            playbook: source.shared_file_of_play(),
            // Such a run may have fewer flushes.
            stage: source.stage(host).filter(|_| !self.selects_tasks()),
            delegator: (host != machine).then(|| host.to_owned()),
            ..TaskSource::default()
        }
    }

    /// Returns what this run is responsible for on a host.
    pub(crate) fn scope_on(&self, host: &str) -> RunScope {
        let source = &self.records.source;
        let has_play = self.is_destroy() || self.records.ledger_usage.has_play(host);
        let omits_tasks = self.selects_tasks() || !has_play;
        let tags = &self.compiler.selection;
        let selection =
            (has_play, &tags.only, &tags.skip, &self.options.start_at, &self.options.targets);
        let operator_homes = self.pruning.with_host(host, |state| state.operator_homes.clone());
        RunScope {
            inventory: self.inventory_id().clone(),
            former_inventories: lock(&source.former_inventories)
                .get(host)
                .cloned()
                .unwrap_or_default(),
            playbooks: source
                .playbooks
                .get()
                .map(|playbooks| playbooks.shared.clone())
                .unwrap_or_default(),
            omits_tasks,
            selection: if omits_tasks {
                HEXLOWER.encode(&Sha256::digest(format!("{selection:?}"))[..6])
            } else {
                String::new()
            },
            login_tasks: if operator_homes.is_empty() {
                BTreeSet::new()
            } else {
                self.records.ledger_usage.login_tasks(host)
            },
            operator_homes,
            deleted_projects: self.records.former_names.deleted_projects(host),
            routine_commands: self.records.routine.digests(host),
            is_destroy: self.is_destroy(),
            is_pruning: self.options.prune.is_some(),
            elapsed: self.records.started.elapsed(),
            ..RunScope::default()
        }
    }
}
