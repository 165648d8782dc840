//! The run journal: records each step's result as it finishes, so that an interrupted run can be
//! resumed.
//!
//! There is one append-only file of protocol frames per run and inventory host, under `runs` in the
//! state directory. When the run succeeds, the file gets the suffix `.done`, because other hosts
//! may not have recorded the success yet. It is deleted once they have, or when the project's next
//! run starts on this host.

pub(crate) mod encryption;
mod entries;
mod file;
mod secret_results;

use crate::calls::io_error_message;
use crate::records::ledger::Declaration;
use crate::state_files::journal_files::DONE_SUFFIX;
pub use crate::state_files::journal_files::PendingJournalEntry;
use crate::state_files::store;
use data_encoding::HEXLOWER;
pub use encryption::{RecordKeys, load_or_create_key};
use entries::{FinishedStep, JournalEntry};
pub use file::JournalledResult;
use file::{Journal, done_path};
use protocol::ledger::{Resource, Run};
use protocol::wire;
use protocol::wire::{JournalStep, Response, RunIdentity};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::{BTreeSet, HashMap};
use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

/// Root's journal directory. Other users can list it, but cannot read the files.
const ROOT_JOURNAL_DIR: &str = "/var/lib/engine/runs";

/// The journals of the run that this process serves.
#[derive(Default, Serialize, Deserialize)]
pub struct RunJournals {
    journals: HashMap<PathBuf, Journal>,
    /// The names of the files that suspended agents of this run have written to.
    #[serde(default)]
    expected_files: BTreeSet<PathBuf>,
    /// The identity of the run.
    pub claim: Option<RunIdentity>,
    #[serde(skip)]
    next_declaration: Option<Declaration>,
    #[serde(skip)]
    is_next_probe: bool,
}

/// Returns the first 16 hex digits of the SHA-256 of `name`, for use in file names.
fn short_hash(name: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(name)[..8])
}

/// Returns the ids of a project's interrupted runs on this host, from this user's journals and
/// root's.
pub fn interrupted_runs(project: &str) -> Vec<String> {
    let project_prefix = format!("{}.", short_hash(project));
    let directories =
        store::state_file_path("runs").into_iter().chain([PathBuf::from(ROOT_JOURNAL_DIR)]);
    let names = directories
        .filter_map(|directory| fs::read_dir(directory).ok())
        .flatten()
        .flatten()
        .map(|entry| entry.file_name());
    let run = |name: &str| {
        Some(name.strip_prefix(&project_prefix)?.split_once('.')?.1.to_owned())
            .filter(|run| !run.ends_with(DONE_SUFFIX) && !run.contains(store::DAMAGED_MARKER))
    };
    names.filter_map(|name| run(name.to_str()?)).collect()
}

/// Returns the IDs of the runs for which this user has an unfinished journal.
pub(super) fn open_runs(owner: &protocol::ledger::TaskOwner) -> Vec<String> {
    let has_journal = |run: &String| path_of(owner, run).is_some_and(|file| file.exists());
    interrupted_runs(&owner.project).into_iter().filter(has_journal).collect()
}

/// Returns the path of this user's journal of a run; `None` without a home directory.
pub(super) fn path_of(owner: &protocol::ledger::TaskOwner, run: &str) -> Option<PathBuf> {
    let name = format!("{}.{}.{run}", short_hash(&owner.project), short_hash(&owner.host));
    Some(store::state_file_path("runs")?.join(name))
}

fn write_error(file: &Path, error: &io::Error) -> String {
    format!("cannot write {}: {}", file.display(), io_error_message(error))
}

impl RunJournals {
    /// Returns the path and the cached journal of a step's run and host; `None` without a home
    /// directory.
    fn journal_for(&mut self, step: &JournalStep) -> Option<(PathBuf, &mut Journal)> {
        let name = format!("{}.{}.{}", short_hash(&step.project), short_hash(&step.host), step.run);
        let file = store::state_file_path("runs")?.join(name);
        let current_run = self.claim.as_ref().map(|claim| claim.run.as_str());
        let log = self
            .journals
            .entry(file.clone())
            .or_insert_with(|| Journal::read(&file).continue_if_written_by(current_run));
        Some((file, log))
    }

    /// Returns the names of the files that this agent and its predecessors have written to.
    pub fn written_files(&self) -> Vec<PathBuf> {
        let written = self.journals.iter().filter(|(_, log)| log.is_opened);
        let names = written.filter_map(|(file, _)| file.file_name().map(PathBuf::from));
        names.chain(self.expected_files.iter().cloned()).collect()
    }

    /// Takes over the `written_files` of a suspended agent.
    pub fn expect_files(&mut self, names: Vec<PathBuf>) {
        self.expected_files.extend(names);
    }

    /// Warns if those files are gone, for example because the home was unmounted.
    pub fn warn_about_missing_files(&self, user: &str) {
        let exists = |name: &PathBuf| {
            let file = store::state_file_path("runs").map(|runs| runs.join(name));
            file.is_some_and(|file| file.exists() || done_path(&file).exists())
        };
        if !self.expected_files.iter().all(exists) {
            store::queue_notice(format!(
                "the home of {user} no longer has this run's records, so drift and undo may miss the tasks that ran as that user"
            ));
        }
    }

    /// Reopens the files that were open when this value was serialised.
    ///
    /// # Errors
    /// Fails if one of the files cannot be opened.
    pub fn reopen(&mut self) -> io::Result<()> {
        for (file, log) in self.journals.iter_mut().filter(|(_, log)| log.is_opened) {
            let open = |path: &Path| OpenOptions::new().append(true).open(path);
            match open(file).or_else(|_| open(&done_path(file))) {
                Ok(writer) => log.writer = Some(writer),
                // A task has removed the state directory, perhaps with the home. The next step
                // starts a new journal.
                Err(error) if error.kind() == io::ErrorKind::NotFound => *log = Journal::default(),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Returns the run's declarations from the journals that other agents of this user have written
    /// to: earlier ones that a reboot or `reset_connection` has ended and, if `has_siblings`, those
    /// on another connection.
    pub(super) fn shared_declarations(
        &mut self,
        run: &Run,
        has_siblings: bool,
    ) -> Vec<Declaration> {
        let names = run
            .hosts
            .iter()
            .map(|host| format!("{}.{}.", short_hash(&run.project), short_hash(&host.host)))
            .collect::<Vec<_>>();
        let belongs_to_run = |name: &str| {
            !name.contains(store::DAMAGED_MARKER)
                && names.iter().any(|prefix| name.starts_with(prefix))
        };
        let mut declarations = Vec::new();
        for entry in store::state_file_path("runs")
            .and_then(|directory| fs::read_dir(directory).ok())
            .into_iter()
            .flatten()
            .flatten()
        {
            let name = entry.file_name().to_string_lossy().into_owned();
            // Another agent may have recorded the end of this run already.
            let file = entry.path().with_file_name(name.trim_end_matches(DONE_SUFFIX));
            if !belongs_to_run(&name)
                || !has_siblings
                    && self.journals.get(&file).is_some_and(|log| !log.has_earlier_agent)
            {
                continue;
            }
            let log = Journal::read(&file).continue_if_written_by(Some(&run.id));
            if log.is_continued {
                declarations
                    .extend(log.finished_steps.iter().filter_map(|done| done.declaration.clone()));
            } else if log.has_earlier_agent {
                let replayed = log.finished_steps.iter().filter(|done| done.is_reached);
                declarations.extend(
                    replayed
                        .filter_map(|done| done.declaration.clone())
                        .map(Declaration::into_unchanged),
                );
            } else {
                continue;
            }
            self.journals.entry(file).or_insert(log);
        }
        declarations
    }

    /// Returns why the journal of a step's run cannot be read, if it is damaged.
    pub fn corruption_reason(&mut self, step: &JournalStep) -> Option<String> {
        let journal = self.journal_for(step)?.1;
        // Treating the step as unfinished would repeat its command.
        let is_locked = |done: &FinishedStep| {
            done.id == step.id && done.is_encrypted && done.response(step).is_none()
        };
        if journal.finished_steps.iter().any(is_locked) {
            return Some("it is encrypted with a vault password that was not given".to_owned());
        }
        journal.corruption_reason.clone()
    }

    /// Returns true if secrets were removed from a step's journalled result.
    pub fn is_redacted(&mut self, step: &JournalStep) -> bool {
        self.journal_for(step).is_some_and(|(_, log)| {
            log.finished_steps.iter().any(|done| done.is_redacted && done.id == step.id)
        })
    }

    /// Returns a step's journalled result, if it finished before its run was interrupted.
    pub fn journalled_result(&mut self, step: &JournalStep) -> Option<JournalledResult> {
        self.journal_for(step)?.1.journalled_result(step)
    }

    /// Records that the current run has reached a step of the run that it resumes. Otherwise the
    /// agent after a reboot would discard the step as obsolete, and prune its resources.
    ///
    /// # Errors
    /// Returns a message if the journal cannot be written.
    pub fn record_reached(&mut self, step: &JournalStep) -> Result<(), String> {
        let Some(run) = self.claim.as_ref().map(|claim| claim.run.clone()) else { return Ok(()) };
        let Some((file, log)) = self.journal_for(step) else { return Ok(()) };
        log.record_reached(&file, &step.id, run).map_err(|error| write_error(&file, &error))
    }

    /// Returns what a finished step has declared.
    pub fn declaration(&mut self, step: &JournalStep) -> Option<Declaration> {
        self.journal_for(step)?
            .1
            .finished_steps
            .iter()
            .find(|done| done.id == step.id)?
            .declaration
            .clone()
    }

    /// Sets the declaration that the next call of `write` stores with its step.
    pub fn set_next_declaration(&mut self, declaration: Option<Declaration>) {
        self.next_declaration = declaration;
    }

    /// Sets whether the next call of `write` stores the result of a probe: a read-only attempt at a
    /// step that is sent before the earlier steps have finished.
    pub fn mark_next_as_probe(&mut self, is_probe: bool) {
        self.is_next_probe = is_probe;
    }

    /// Returns true if a step was only probed ahead of its turn, and the journal does not show that
    /// the run reached it.
    pub fn is_unconfirmed(&mut self, step: &JournalStep) -> bool {
        self.journal_for(step).is_some_and(|(_, log)| {
            log.finished_steps[log.first_unconfirmed()..].iter().any(|done| done.id == step.id)
        })
    }

    /// Returns true if running a step's command could repeat one that has completed.
    pub fn has_completed(&mut self, step: &JournalStep) -> bool {
        self.journal_for(step).is_some_and(|(_, log)| log.has_completed(step))
    }

    /// Returns true if a step had started a change when its run was interrupted.
    pub fn was_interrupted_mid_change(&mut self, step: &JournalStep) -> bool {
        self.journal_for(step).is_some_and(|(_, log)| log.unfinished_steps.contains(&step.id))
    }

    /// Opens the journal and prepares the entry to write before a step's first change; `None` if
    /// that fails.
    pub fn prepare_start_entry(&mut self, step: &JournalStep) -> Option<PendingJournalEntry> {
        let run_identity = self.claim.clone()?;
        let (file, log) = self.journal_for(step)?;
        // Write errors are reported when the step ends.
        log.open(&file, run_identity).ok()?;
        let line = wire::frames::encode(&JournalEntry::StepStarted(step.id.clone())).ok()?;
        Some(PendingJournalEntry { file: log.writer.as_ref()?.try_clone().ok()?, line })
    }

    /// Appends a step's result to the journal. `changed` is true if the step made changes before
    /// the interruption. `diverges` is true if the resumed run diverges from the interrupted one
    /// here.
    ///
    /// # Errors
    /// Returns a message if the journal cannot be written.
    pub fn write(
        &mut self,
        step: &JournalStep,
        response: &Response,
        resources: Vec<Resource>,
        changed: bool,
        diverges: bool,
    ) -> Result<(), String> {
        let declaration = self.next_declaration.take();
        let Some(run_identity) = self.claim.clone() else { return Ok(()) };
        let Some(mut done) = FinishedStep::of(step, response, resources) else { return Ok(()) };
        done.changed |= changed;
        done.declaration = declaration;
        done.is_unconfirmed = self.is_next_probe;
        // Users without a home directory have no journal.
        let Some((file, log)) = self.journal_for(step) else { return Ok(()) };
        let written = log.open(&file, run_identity).and_then(|()| log.append_step(done, diverges));
        written.map_err(|error| write_error(&file, &error))
    }

    /// Appends a `FailureFinal` entry, which records that the run continued although this step
    /// failed. A resumed run then reuses the step's result.
    pub fn mark_failure_final(&mut self, step: &JournalStep) {
        if let Some((_, log)) = self.journal_for(step) {
            // If this write fails, the step just runs again on resume.
            let _ = log.append(&[JournalEntry::FailureFinal(step.id.clone())], false);
        }
    }

    /// Marks the journals as recorded in the ledger. If the run succeeded on every host
    /// (`has_succeeded`), also renames them to `.done`.
    pub fn close(&mut self, has_succeeded: bool) {
        for (file, log) in &mut self.journals {
            // If this write fails, the steps are entered in the ledger again.
            if log.is_continued && log.writer.is_none() {
                // An agent that ended earlier in this run wrote the file. Entries cannot follow a
                // truncated one.
                let is_intact =
                    |out: &File| out.metadata().is_ok_and(|stat| stat.len() == log.length);
                log.writer = OpenOptions::new().append(true).open(file).ok().filter(is_intact);
            }
            let _ = log.append(&[JournalEntry::Closed], !has_succeeded);
            if has_succeeded {
                // If the rename fails, the run looks resumable, but all of its steps are finished.
                let _ = fs::rename(file, done_path(file));
            }
        }
    }

    /// Deletes the journals of a run, once every host has recorded its success.
    pub fn delete_completed(&mut self) {
        for (file, _) in self.journals.drain() {
            // The next run removes any leftovers.
            let _ = fs::remove_file(done_path(&file));
        }
    }
}
