//! The run journal: records each step's result as it finishes, so that an interrupted run can be
//! resumed.
//!
//! There is one append-only file of protocol frames per run and inventory host, under `runs` in the
//! state directory. When the run succeeds, the file gets the suffix `.done`, because other hosts
//! may not have recorded the success yet. It is deleted once they have, or when the project's next
//! run starts on this host.

pub(crate) mod encryption;
mod entries;
mod secret_results;

use super::generations::RunOutcome;
use crate::calls::io_error_message;
use crate::records::ledger::{Declaration, storage, version1};
use crate::state_files::journal_files::DONE_SUFFIX;
pub use crate::state_files::journal_files::PendingJournalEntry;
use crate::state_files::store::LAST_ROLLBACK_FILE;
use crate::state_files::{run_lock, store};
pub use encryption::load_or_create_key;
use entries::{FinishedStep, JournalEntry};
use protocol::ledger::{ExecutedTask, HostRun, Resource, Run};
use protocol::messages;
use protocol::messages::{InterruptedStepState, JournalStep, Response, RunIdentity};
use protocol::model::kind::Kind;
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

#[doc(hidden)]
pub use crate::compat::ledger_journal::*;

/// Root's journal directory. Other users can list it, but cannot read the files.
const ROOT_JOURNAL_DIR: &str = "/var/lib/engine/runs";
/// A journal is created under this name, followed by the agent's process ID.
const TEMPORARY_PREFIX: &str = ".new-";
const INVOCATION_LINK_PREFIX: &str = "/run/systemd/units/invocation:";

/// The result of a step that finished before its run was interrupted.
pub struct JournalledResult {
    /// The original response.
    pub response: Response,
    /// The step's ledger record.
    pub seen: Option<ExecutedTask>,
    /// True if one of the step's paths has changed since the run left it.
    pub touched: bool,
    /// The step's resources, other than paths, that no later step has changed.
    pub open: Vec<Resource>,
}

/// The resources that a step affected, and its ledger record.
pub type StepEffects = (Vec<Resource>, Option<ExecutedTask>);

/// The journals of the run that this process serves.
#[derive(Default, Serialize, Deserialize)]
pub struct RunJournals {
    journals: HashMap<PathBuf, Journal>,
    /// The identity of the run.
    pub claim: Option<RunIdentity>,
    #[serde(skip)]
    next_declaration: Option<Declaration>,
    #[serde(skip)]
    is_next_probe: bool,
}

/// One journal file.
#[derive(Default, Serialize, Deserialize)]
struct Journal {
    /// The steps that finished before the run was interrupted.
    finished_steps: Vec<FinishedStep>,
    /// The IDs of the steps that were read.
    #[serde(skip)]
    ids: HashSet<String>,
    /// The latest fingerprint of each path that a step affected.
    path_fingerprints: BTreeMap<String, String>,
    /// The run that last started or resumed this journal, and the host's boot ID at that time.
    header: Option<(RunIdentity, String)>,
    /// The steps that started a change and did not finish.
    unfinished_steps: HashSet<String>,
    /// The length in bytes of the complete entries.
    length: u64,
    /// The length of the file, if it ended with a truncated entry when it was read.
    truncated_length: Option<u64>,
    /// Why the file cannot be read, if it exists but is damaged.
    corruption_reason: Option<String>,
    /// True if a rollback timer has rolled back changes since the run started.
    was_rolled_back: bool,
    /// True if another process of the same run had written to the file when it was read.
    is_continued: bool,
    /// Like `is_continued`, but also true if that process had only replayed steps.
    has_earlier_agent: bool,
    #[serde(skip)]
    writer: Option<File>,
    /// True once this process has started writing to the file.
    is_opened: bool,
}

/// Returns the first 16 hex digits of the SHA-256 of `name`, for use in file names.
fn short_hash(name: &str) -> String {
    Sha256::digest(name).iter().take(8).map(|byte| format!("{byte:02x}")).collect()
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
    let prefix = format!("{}.{}.", short_hash(&owner.project), short_hash(&owner.host));
    let has_journal = |run: &String| {
        store::state_file_path("runs")
            .is_some_and(|runs| runs.join(format!("{prefix}{run}")).exists())
    };
    interrupted_runs(&owner.project).into_iter().filter(has_journal).collect()
}

/// Returns true if a rollback has run on this host since the journal `file` was created.
fn was_rolled_back_since(file: &Path) -> bool {
    let last_rollback = store::state_file_path(LAST_ROLLBACK_FILE)
        .and_then(|last_rollback| fs::metadata(last_rollback).ok()?.modified().ok());
    // If the file system has no creation times, assume a rollback. The extra checks only cost time.
    let created_at = || fs::metadata(file).and_then(|file| file.created());
    last_rollback.is_some_and(|last_rollback| {
        file.exists() && created_at().map_or(true, |created_at| created_at <= last_rollback)
    })
}

/// Returns a path's mode and owner with a file's size and mtime or a link's target; empty if it is
/// missing.
fn path_fingerprint(path: &str) -> String {
    let Ok(stat) = fs::symlink_metadata(path) else { return String::new() };
    let content = match () {
        () if stat.is_file() => {
            format!("{} {}.{:09}", stat.size(), stat.mtime(), stat.mtime_nsec())
        }
        () if stat.is_symlink() => {
            fs::read_link(path).map(|to| to.display().to_string()).unwrap_or_default()
        }
        () => String::new(),
    };
    format!("{:o} {} {} {content}", stat.mode(), stat.uid(), stat.gid())
}

/// Returns the name that a journal file gets once its run has succeeded.
fn done_path(file: &Path) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(DONE_SUFFIX);
    name.into()
}

/// Returns true for the name of a journal whose agent was killed while creating it.
fn is_abandoned_temporary_file(name: &str) -> bool {
    name.strip_prefix(TEMPORARY_PREFIX)
        .and_then(|pid| Pid::from_raw(pid.parse().ok()?))
        .is_some_and(|pid| test_kill_process(pid) == Err(Errno::SRCH))
}

fn write_error(file: &Path, error: &io::Error) -> String {
    format!("cannot write {}: {}", file.display(), io_error_message(error))
}

fn is_path(resource: &Resource) -> bool {
    Kind::of(&resource.kind).is_path()
}

/// Returns the link that systemd keeps while a system unit is running. Reading it after each change
/// is much cheaper than calling `systemctl`.
fn invocation_link(resource: &Resource) -> Option<String> {
    (Kind::of(&resource.kind) == Kind::Unit)
        .then(|| format!("{INVOCATION_LINK_PREFIX}{}", resource.name))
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

    /// Returns the ledger entries that other agent processes of this same run wrote to the journal.
    pub fn records_from_other_agents(&mut self, run: &Run) -> Vec<ExecutedTask> {
        self.shared_declarations(run, false)
            .iter()
            .filter_map(version1::declaration_to_version1)
            .collect()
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
                    .extend(log.finished_steps.iter().filter_map(FinishedStep::declaration));
            } else if log.has_earlier_agent {
                let replayed = log.finished_steps.iter().filter(|done| done.is_reached);
                declarations.extend(
                    replayed.filter_map(FinishedStep::declaration).map(Declaration::into_unchanged),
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
    #[doc(hidden)]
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
    #[doc(hidden)]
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
            .declaration()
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
        let line = messages::encode(&JournalEntry::StepStarted(step.id.clone())).ok()?;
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
        effects: StepEffects,
        changed: bool,
        diverges: bool,
    ) -> Result<(), String> {
        let declaration = self.next_declaration.take();
        let Some(run_identity) = self.claim.clone() else { return Ok(()) };
        let Some(mut done) = FinishedStep::of(step, response, effects) else { return Ok(()) };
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

impl Journal {
    /// Reads a journal up to its last complete entry.
    fn read(file: &Path) -> Journal {
        let mut log =
            Journal { was_rolled_back: was_rolled_back_since(file), ..Journal::default() };
        let is_missing = |e: &io::Error| e.kind() == io::ErrorKind::NotFound;
        let (bytes, read_error) = match fs::read(file)
            .or_else(|e| if is_missing(&e) { fs::read(done_path(file)) } else { Err(e) })
        {
            Ok(bytes) => (bytes, None),
            Err(e) if is_missing(&e) => return log,
            Err(e) => (Vec::new(), Some(io_error_message(&e))),
        };
        let mut rest = bytes.as_slice();
        let parse_error = loop {
            match messages::read_frame(&mut rest) {
                Ok(Some(line)) => {
                    log.length = (bytes.len() - rest.len()) as u64;
                    log.apply_entry(line);
                }
                Ok(None) => break None,
                // The interruption may have truncated the last entry.
                Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => break None,
                Err(e) => break Some(e.to_string()),
            }
        };
        log.truncated_length = Some(bytes.len() as u64).filter(|length| *length > log.length);
        let has_header = log.header.is_some();
        let why = read_error
            .or(parse_error)
            .or_else(|| (!has_header).then(|| "its header is invalid".into()));
        log.corruption_reason = why.map(|why| format!("{} cannot be read: {why}", file.display()));
        log
    }

    /// Adopts the progress that other agents of `run` have recorded.
    fn continue_if_written_by(mut self, run: Option<&str>) -> Journal {
        if run.is_none() {
            return self;
        }
        for done in &mut self.finished_steps {
            done.is_reached = done.reached_by.as_deref() == run;
        }
        self.is_continued = self.header.as_ref().map(|(identity, _)| identity.run.as_str()) == run;
        self.has_earlier_agent =
            self.is_continued || self.finished_steps.iter().any(|done| done.is_reached);
        self
    }

    /// Appends a copy of a step with `reached_by`. Unlike `open`, this writes no header, whose boot
    /// ID would hide a reboot from the steps that are still to be checked.
    fn record_reached(&mut self, file: &Path, id: &str, run: String) -> io::Result<()> {
        let is_new = |done: &&FinishedStep| done.id == id && done.reached_by.as_ref() != Some(&run);
        let Some(done) = self.finished_steps.iter().find(is_new) else { return Ok(()) };
        let copy = FinishedStep { reached_by: Some(run), is_reached: false, ..done.clone() };
        let frame = messages::encode(&JournalEntry::StepFinished(Box::new(copy)))?;
        let path = if file.exists() { file.to_owned() } else { done_path(file) };
        let mut out = OpenOptions::new().append(true).open(path)?;
        self.discard_truncated_entry(&out)?;
        let length = out.metadata()?.len();
        // Later entries could not follow a partial one.
        out.write_all(&frame).or_else(|error| out.set_len(length).and(Err(error)))?;
        self.length += frame.len() as u64;
        Ok(())
    }

    /// Removes a truncated last entry, unless another agent has done so and has appended others.
    fn discard_truncated_entry(&mut self, out: &File) -> io::Result<()> {
        if self.truncated_length.take() == Some(out.metadata()?.len()) {
            out.set_len(self.length)?;
        }
        Ok(())
    }

    /// Returns the index from which all entries are unconfirmed probes.
    fn first_unconfirmed(&self) -> usize {
        self.finished_steps.iter().rposition(|done| !done.is_unconfirmed).map_or(0, |last| last + 1)
    }

    /// Confirms the probes before the step `id`, which has run in its turn. If that step was probed
    /// too, the run has discarded that probe and all later ones.
    fn confirm_probes(&mut self, id: &str) {
        let first = self.first_unconfirmed();
        if let Some(offset) = self.finished_steps[first..]
            .iter()
            .position(|done| done.id == id && !done.precedes_resume)
        {
            self.finished_steps.truncate(first + offset);
        }
        self.finished_steps[first..].iter_mut().for_each(|done| done.is_unconfirmed = false);
    }

    /// Applies one journal entry to the state in memory.
    fn apply_entry(&mut self, entry: JournalEntry) {
        match &entry {
            JournalEntry::StepStarted(id) => self.confirm_probes(id),
            JournalEntry::StepFinished(done)
                if !done.is_unconfirmed && done.reached_by.is_none() =>
            {
                self.confirm_probes(&done.id)
            }
            _ => {}
        }
        let finished_steps = self.finished_steps.iter_mut();
        match entry {
            JournalEntry::RunStarted(run_identity, boot) => {
                finished_steps.for_each(|done| done.precedes_resume = true);
                self.header = Some((run_identity, boot));
            }
            JournalEntry::StepStarted(id) => drop(self.unfinished_steps.insert(id)),
            JournalEntry::StepFinished(copy) if copy.reached_by.is_some() => finished_steps
                .filter(|done| done.id == copy.id)
                .for_each(|done| done.reached_by.clone_from(&copy.reached_by)),
            JournalEntry::StepFinished(mut done) => {
                done.reached_by = self.header.as_ref().map(|(identity, _)| identity.run.clone());
                self.unfinished_steps.remove(&done.id);
                if !self.ids.insert(done.id.clone()) {
                    self.finished_steps.retain(|other| other.id != done.id);
                }
                self.finished_steps.push(*done);
            }
            JournalEntry::FailureFinal(id) => finished_steps
                .filter(|done| done.id == id)
                .for_each(|done| done.is_failure_final = true),
            JournalEntry::PathFingerprints(paths) => self.path_fingerprints.extend(paths),
            JournalEntry::RetainSteps(ids) => {
                self.finished_steps.retain(|done| !done.precedes_resume || ids.contains(&done.id))
            }
            JournalEntry::Closed => finished_steps.for_each(|done| done.is_in_ledger = true),
        }
    }

    /// Returns a step's journalled result with what may have changed since, and marks the step as
    /// reached.
    fn journalled_result(&mut self, step: &JournalStep) -> Option<JournalledResult> {
        // A step may be requested more than once, because a response that arrived too early is
        // discarded.
        let index = self.finished_steps.iter().position(|done| done.id == step.id)?;
        let (done, later) = (&self.finished_steps[index], &self.finished_steps[index + 1..]);
        let response = done.response(step)?;
        let has_changed = |path: &str| {
            self.path_fingerprints
                .get(path)
                .is_some_and(|fingerprint| *fingerprint != path_fingerprint(path))
        };
        let touched =
            done.resources.iter().any(|resource| is_path(resource) && has_changed(&resource.name));
        // The effect of a later command on a resource is unknown, so such resources are not checked
        // again. The exceptions are a reboot, which resets all transient state, and a timed
        // rollback, which may have reverted anything.
        let may_have_been_reset = self.was_rolled_back
            || self.header.as_ref().is_some_and(|(_, boot)| *boot != run_lock::boot_id());
        let is_last = |resource: &&Resource| {
            !later
                .iter()
                .any(|done| done.resources.iter().any(|other| other.is_same_resource(resource)))
        };
        let resources_to_recheck =
            done.resources.iter().filter(|resource| !is_path(resource)).filter(is_last);
        // For example, an operator has started the service that the failed run had stopped.
        let was_started_or_stopped = |link: String| {
            let recorded = self.path_fingerprints.get(&link);
            recorded.is_some_and(|old| old.is_empty() != path_fingerprint(&link).is_empty())
        };
        let resources_to_recheck = resources_to_recheck
            .filter(|resource| {
                may_have_been_reset
                    || invocation_link(resource).is_some_and(was_started_or_stopped)
                    || !later.iter().any(|done| done.ran_command)
            })
            .cloned()
            .collect();
        let earlier = Some(InterruptedStepState {
            finished: true,
            changed: done.changed,
            stands: done.is_failure_final,
        });
        let finished = JournalledResult {
            response: Response { earlier, ..response },
            seen: done.legacy_record.clone(),
            touched,
            open: resources_to_recheck,
        };
        self.finished_steps[index].is_reached = true;
        Some(finished)
    }

    /// Opens the journal for appending. Removes the journals of the project's other runs on this
    /// host, which can then no longer be resumed.
    fn open(&mut self, file: &Path, run_identity: RunIdentity) -> io::Result<()> {
        if self.writer.is_some() {
            return Ok(());
        }
        let directory = file.parent().unwrap_or(Path::new("/"));
        store::create_directory(directory)?;
        fs::set_permissions(directory, Permissions::from_mode(0o755))?;
        if !self.is_continued {
            self.record_interrupted_steps();
        }
        if self.length > 0 && !file.exists() {
            fs::rename(done_path(file), file)?;
        }
        let file_name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let host_prefix = file_name.rfind('.').map_or(file_name, |end| &file_name[..=end]);
        for entry in fs::read_dir(directory)?.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if is_abandoned_temporary_file(&name) {
                // Another agent of this run may have removed it already.
                let _ = fs::remove_file(entry.path());
            }
            if name == file_name
                || !name.starts_with(host_prefix)
                || name.contains(store::DAMAGED_MARKER)
            {
                continue;
            }
            let mut log = Journal::read(&entry.path());
            log.record_interrupted_steps();
            match &log.corruption_reason {
                Some(why) => store::rename_as_damaged(
                    &entry.path(),
                    &format!("the progress of an earlier run is unknown: {why}"),
                )?,
                None => fs::remove_file(entry.path())?,
            }
        }
        let header = JournalEntry::RunStarted(run_identity, run_lock::boot_id());
        if self.length == 0 {
            // Create the file atomically, because an empty journal is treated as damaged.
            let temporary_path =
                directory.join(format!("{TEMPORARY_PREFIX}{}", std::process::id()));
            let mut out = OpenOptions::new()
                .write(true)
                .create(true)
                .truncate(true)
                .mode(0o600)
                .open(&temporary_path)?;
            out.write_all(&messages::encode(&header)?)?;
            fs::rename(&temporary_path, file)?;
            (self.writer, self.is_opened) =
                (Some(OpenOptions::new().append(true).open(file)?), true);
            return Ok(());
        }
        let out = OpenOptions::new().append(true).create(true).mode(0o600).open(file)?;
        self.discard_truncated_entry(&out)?;
        (self.writer, self.is_opened) = (Some(out), true);
        self.append(&[header], false)
    }

    /// Enters the finished steps of an interrupted run in the ledger, unless they are already
    /// there.
    fn record_interrupted_steps(&mut self) {
        let unrecorded: Vec<&FinishedStep> =
            self.finished_steps.iter().filter(|done| !done.is_in_ledger).collect();
        let declarations: Vec<Declaration> =
            unrecorded.iter().filter_map(|done| done.declaration()).collect();
        let host_of = |done: &&FinishedStep| {
            done.host.clone().or_else(|| Some(done.legacy_record.as_ref()?.record.host.clone()))
        };
        let (Some((run_identity, _)), Some(host)) =
            (&self.header, unrecorded.iter().find_map(host_of))
        else {
            return;
        };
        let count = |predicate: fn(&FinishedStep) -> bool| {
            unrecorded.iter().filter(|done| predicate(done)).count()
        };
        let (ok, changed, failed) =
            (count(|done| !done.failed), count(|done| done.changed), count(|done| done.failed));
        let hosts = vec![HostRun { host, ok, changed, failed, ..HostRun::default() }];
        let RunIdentity { run, project, by, since } = run_identity.clone();
        // If the ledger is not writable, the new run reports that when it ends.
        let run =
            Run { id: run, project, by, began: since.clone(), ended: since, hosts, clone: None };
        let _ = storage::record_past_run(run, &declarations, &[], RunOutcome::Interrupted);
        self.finished_steps.iter_mut().for_each(|done| done.is_in_ledger = true);
    }

    /// Appends a finished step and its paths' fingerprints. `diverges` first drops the old steps
    /// that the resumed run has not reached.
    fn append_step(&mut self, done: FinishedStep, diverges: bool) -> io::Result<()> {
        let mut entries = Vec::new();
        if diverges && self.finished_steps.iter().any(|done| !done.is_reached) {
            self.finished_steps.retain(|done| done.is_reached);
            entries.push(JournalEntry::RetainSteps(
                self.finished_steps.iter().map(|done| done.id.clone()).collect(),
            ));
        }
        let step_paths = done
            .resources
            .iter()
            .filter(|resource| is_path(resource))
            .map(|resource| resource.name.clone())
            .chain(done.resources.iter().filter_map(invocation_link));
        let may_change_more =
            done.ran_command || done.resources.iter().any(|resource| resource.absent);
        let earlier_paths = self.path_fingerprints.keys().filter(|_| may_change_more).cloned();
        // A package or another unit can start a unit too.
        let unit_links = self
            .path_fingerprints
            .range(INVOCATION_LINK_PREFIX.to_owned()..)
            .map(|(path, _)| path.clone())
            .take_while(|path| {
                done.changed && !may_change_more && path.starts_with(INVOCATION_LINK_PREFIX)
            });
        let fingerprints = step_paths
            .chain(earlier_paths)
            .chain(unit_links)
            .map(|path| (path.clone(), path_fingerprint(&path)));
        let changed_fingerprints: Vec<(String, String)> = fingerprints
            .filter(|(path, fingerprint)| self.path_fingerprints.get(path) != Some(fingerprint))
            .collect();
        let sync = done.ran_command;
        entries.push(JournalEntry::StepFinished(Box::new(done)));
        if !changed_fingerprints.is_empty() {
            self.path_fingerprints.extend(changed_fingerprints.iter().cloned());
            entries.push(JournalEntry::PathFingerprints(changed_fingerprints));
        }
        self.append(&entries, sync)
    }

    /// Appends entries to the journal if it is open; `sync` syncs them to disk.
    fn append(&mut self, entries: &[JournalEntry], sync: bool) -> io::Result<()> {
        let Some(out) = &mut self.writer else { return Ok(()) };
        let frames = entries.iter().map(messages::encode).collect::<io::Result<Vec<_>>>()?;
        out.write_all(&frames.concat())?;
        if sync { out.sync_data() } else { Ok(()) }
    }
}
