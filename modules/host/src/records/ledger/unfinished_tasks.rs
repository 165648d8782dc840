//! The tasks with `creates` or `removes` that have begun and have not succeeded. Their marker often
//! appears long before their work is done, so it proves nothing about them.
//!
//! An entry is identified by its marker, because the operator may edit or rename the task to fix it.

use super::encoding::digest;
use crate::Host;
use crate::files::glob::expand_glob;
use crate::state_files::store;
use protocol::outcome::{Failure, FailureCause, ModuleError};
use protocol::wire::{GuardedAttempt, JournalStep, call_digest};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const FILE_NAME: &str = "unfinished.json";
const VERSION: u32 = 1;

/// The paths or glob patterns by which a task counts as done.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Marker {
    /// The task is done if this exists.
    pub creates: Option<PathBuf>,
    /// The task is done if this is missing.
    pub removes: Option<PathBuf>,
}

/// What happens if a marker would skip an unfinished task.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Recovery {
    /// The module runs again, which is always safe.
    Finish,
    /// The operator decides.
    Ask,
}

/// A task that has begun and has not succeeded.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UnfinishedTask {
    /// Its last attempt.
    #[serde(flatten)]
    pub attempt: GuardedAttempt,
    /// Empty if the paths are secret.
    marker: Marker,
    recovery: Recovery,
}

/// The unfinished commands of one user that their markers would skip.
#[derive(Debug, Serialize, Deserialize)]
pub struct SkippedCommands {
    /// Each command, and how to run it again.
    pub commands: Vec<(UnfinishedTask, String)>,
    /// True if root has unfinished tasks too, which this user cannot read.
    pub root_has_tasks: bool,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Stored {
    version: u32,
    /// By the digest of the marker.
    tasks: BTreeMap<String, UnfinishedTask>,
}

/// The guarded task that the current module run performs.
struct Running {
    key: String,
    task: UnfinishedTask,
    /// True if an earlier attempt has left an entry.
    has_old_entry: bool,
    has_begun: bool,
}

fn read() -> Result<BTreeMap<String, UnfinishedTask>, String> {
    let Some(file) = store::state_file_path(FILE_NAME) else { return Ok(BTreeMap::new()) };
    let stored: Stored = store::read(&file).map_err(|why| {
        format!("{why}; check that the commands of the last apply have finished, and delete it")
    })?;
    if stored.version > VERSION {
        return Err(format!("{} was written by a newer version of `engine`", file.display()));
    }
    Ok(stored.tasks)
}

fn edit(update: impl FnOnce(&mut BTreeMap<String, UnfinishedTask>)) -> Result<(), String> {
    let Some(file) = store::state_file_path(FILE_NAME) else { return Ok(()) };
    let update = |stored: &mut Stored| {
        stored.version = VERSION;
        update(&mut stored.tasks);
    };
    store::edit(&file, update, |stored| stored.tasks.is_empty())
}

/// Removes the selected entries. Writes nothing if there are none.
pub(super) fn forget(is_selected: impl Fn(&str, &UnfinishedTask) -> bool) -> Result<(), String> {
    if !read()?.iter().any(|(key, task)| is_selected(key, task)) {
        return Ok(());
    }
    edit(|tasks| tasks.retain(|key, task| !is_selected(key, task)))
}

/// Records that the run has accepted a step's result, for example with `ignore_errors`.
pub fn accept_step(step: &JournalStep) {
    let is_step = |_: &str, task: &UnfinishedTask| {
        task.attempt.step == step.id && task.attempt.host == step.host
    };
    forget(is_step).unwrap_or_else(store::queue_notice);
}

/// Returns the label of each task, by its key. A marker belongs to the machine, so the tasks of all
/// projects are included.
pub(super) fn labels() -> Result<BTreeMap<String, String>, String> {
    Ok(read()?.into_iter().map(|(key, task)| (key, task.label())).collect())
}

/// Returns the commands that need the operator's decision.
pub(super) fn skipped_commands(host: &mut Host) -> Result<SkippedCommands, String> {
    let mut commands = Vec::new();
    for task in read()?.into_values().filter(|task| task.recovery == Recovery::Ask) {
        // If a path cannot be examined now, the task does that in its turn.
        let mut exists = |path: &Option<PathBuf>| {
            expand_glob(host, path.as_ref()?).ok().map(|paths| !paths.is_empty())
        };
        let Marker { creates, removes } = &task.marker;
        if exists(creates) == Some(true) || exists(removes) == Some(false) {
            let hint = task.repeat_hint();
            commands.push((task, hint));
        }
    }
    Ok(SkippedCommands { commands, root_has_tasks: store::root_may_have(FILE_NAME) })
}

impl UnfinishedTask {
    /// Returns the kind and name by which `engine project settle` selects it.
    pub fn label(&self) -> String {
        format!("task {}", self.attempt.task)
    }

    /// Says why the host stops.
    pub fn describe(&self) -> String {
        let task = &self.attempt.task;
        format!("the task `{task}` did not succeed in an earlier apply, but would now be skipped")
    }

    fn repeat_hint(&self) -> String {
        let step = match &self.marker {
            Marker { creates: Some(path), .. } => format!("remove {}", path.display()),
            Marker { removes: Some(path), .. } => format!("restore {}", path.display()),
            _ => "remove the path in its `creates`, or restore the one in `removes`".to_owned(),
        };
        format!("to run it again, {step}")
    }
}

impl Host {
    /// Returns true if a task is skipped for its marker. `is_marked_done` is what the marker says. A
    /// task that runs is remembered from its first change until it has succeeded.
    ///
    /// # Errors
    /// The marker would skip an unfinished task, and its recovery needs the operator.
    pub fn is_guarded_task_done(
        &mut self,
        marker: Marker,
        is_marked_done: bool,
        recovery: Recovery,
    ) -> Result<bool, ModuleError> {
        let Some(attempt) = self.run.attempt.clone() else { return Ok(is_marked_done) };
        let key = digest(format!("{:?} {:?}", marker.creates, marker.removes));
        let earlier = read().map_err(ModuleError::failed)?.remove(&key);
        match &earlier {
            _ if !is_marked_done => {}
            None => return Ok(true),
            Some(_) if recovery == Recovery::Finish => {}
            // `retries` asks for another attempt. Other items of a loop are skipped as usual.
            Some(earlier) if earlier.attempt.run == attempt.run => {
                if call_digest(&earlier.attempt.step) != call_digest(&attempt.step) {
                    return Ok(true);
                }
            }
            Some(earlier) => {
                let hint = format!(
                    "{}; to accept it as it is, use `engine project settle --resource 'task *' --keep`",
                    earlier.repeat_hint()
                );
                let failure = Failure::new(earlier.describe()).hint(hint);
                return Err(failure.caused_by(FailureCause::NeedsDecision).into());
            }
        }
        if self.is_live() && !attempt.step.is_empty() {
            let is_secret = |path: &Path| self.may_be_secret(&path.to_string_lossy());
            let has_secret = marker.creates.iter().chain(&marker.removes).any(|it| is_secret(it));
            let marker = if has_secret { Marker::default() } else { marker };
            let task = UnfinishedTask { attempt: *attempt, marker, recovery };
            let has_old_entry = earlier.is_some();
            self.memory.module_run.set(Running { key, task, has_old_entry, has_begun: false });
        }
        Ok(false)
    }

    /// Records, once, that the current guarded task has begun.
    pub(crate) fn persist_guarded_task(&mut self) {
        let running = self.memory.module_run.get_mut::<Running>();
        let Some(running) = running.filter(|running| !running.has_begun) else { return };
        running.has_begun = true;
        let written = edit(|tasks| drop(tasks.insert(running.key.clone(), running.task.clone())));
        // The task may be the one that frees a full disk.
        if let Err(why) = written {
            self.warn(format!("if this task does not succeed, the next apply may skip it: {why}"));
        }
    }

    /// Ends the current guarded task. `error` is `None` if its module has succeeded.
    pub fn finish_guarded_task(&mut self, error: Option<&ModuleError>) {
        let Some(running) = self.memory.module_run.take::<Running>() else { return };
        let is_settled = match error {
            None => !(running.task.attempt.awaits_verdict && running.has_begun),
            Some(ModuleError::Failed(failure)) => failure.is_before_start && !running.has_old_entry,
            Some(ModuleError::Unknown(_)) => false,
        };
        if is_settled && let Err(why) = forget(|key, _| key == running.key) {
            self.warn(format!("the next apply will take this task for unfinished: {why}"));
        }
    }
}
