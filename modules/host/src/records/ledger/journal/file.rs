//! Reads and appends to one journal file.

use super::entries::{FinishedStep, JournalEntry};
use crate::calls::io_error_message;
use crate::records::ledger::{Declaration, storage};
use crate::state_files::journal_files::DONE_SUFFIX;
use crate::state_files::store::LAST_ROLLBACK_FILE;
use crate::state_files::{run_lock, store};
use protocol::kind::Kind;
use protocol::ledger::{HostRun, Resource, Run};
use protocol::wire;
use protocol::wire::call_digest;
use protocol::wire::{InterruptedStepState, JournalStep, Response, RunIdentity};
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashSet};
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// A journal is created under this name, followed by the agent's process ID.
const TEMPORARY_PREFIX: &str = ".new-";

const INVOCATION_LINK_PREFIX: &str = "/run/systemd/units/invocation:";

/// The result of a step that finished before its run was interrupted.
pub struct JournalledResult {
    /// The original response.
    pub response: Response,
    /// True if one of the step's paths has changed since the run left it.
    pub touched: bool,
    /// The step's resources, other than paths, that no later step has changed.
    pub open: Vec<Resource>,
}

/// One journal file.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Journal {
    /// The steps that finished before the run was interrupted.
    pub(super) finished_steps: Vec<FinishedStep>,
    /// The ID and command of each completed command whose result a resumed run has discarded.
    #[serde(default)]
    discarded_commands: Vec<(String, String)>,
    /// The IDs of the steps that were read.
    #[serde(skip)]
    pub(super) ids: HashSet<String>,
    /// The latest fingerprint of each path that a step affected.
    path_fingerprints: BTreeMap<String, String>,
    /// The run that last started or resumed this journal, and the host's boot ID at that time.
    header: Option<(RunIdentity, String)>,
    /// The steps that started a change and did not finish.
    pub(super) unfinished_steps: HashSet<String>,
    /// The length in bytes of the complete entries.
    pub(super) length: u64,
    /// The length of the file, if it ended with a truncated entry when it was read.
    truncated_length: Option<u64>,
    /// Why the file cannot be read, if it exists but is damaged.
    pub(super) corruption_reason: Option<String>,
    /// True if a rollback timer has rolled back changes since the run started.
    was_rolled_back: bool,
    /// True if another process of the same run had written to the file when it was read.
    pub(super) is_continued: bool,
    /// Like `is_continued`, but also true if that process had only replayed steps.
    pub(super) has_earlier_agent: bool,
    #[serde(skip)]
    pub(super) writer: Option<File>,
    /// True once this process has started writing to the file.
    pub(super) is_opened: bool,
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
pub(super) fn done_path(file: &Path) -> PathBuf {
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

fn is_path(resource: &Resource) -> bool {
    Kind::of(&resource.kind).is_path()
}

/// Returns the link that systemd keeps while a system unit is running. Reading it after each change
/// is much cheaper than calling `systemctl`.
fn invocation_link(resource: &Resource) -> Option<String> {
    (Kind::of(&resource.kind) == Kind::Unit)
        .then(|| format!("{INVOCATION_LINK_PREFIX}{}", resource.name))
}

impl Journal {
    /// Reads a journal up to its last complete entry.
    pub(super) fn read(file: &Path) -> Journal {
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
            match wire::frames::read_frame(&mut rest) {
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
    pub(super) fn continue_if_written_by(mut self, run: Option<&str>) -> Journal {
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
    pub(super) fn record_reached(&mut self, file: &Path, id: &str, run: String) -> io::Result<()> {
        let is_new = |done: &&FinishedStep| done.id == id && done.reached_by.as_ref() != Some(&run);
        let Some(done) = self.finished_steps.iter().find(is_new) else { return Ok(()) };
        let copy = FinishedStep { reached_by: Some(run), is_reached: false, ..done.clone() };
        let frame = wire::frames::encode(&JournalEntry::StepFinished(Box::new(copy)))?;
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
    pub(super) fn first_unconfirmed(&self) -> usize {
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

    fn retain_steps(&mut self, is_kept: impl Fn(&FinishedStep) -> bool) {
        let discarded = self.finished_steps.extract_if(.., |done| !is_kept(done));
        self.discarded_commands.extend(discarded.filter_map(|done| done.completed_command()));
    }

    /// Returns true if running a step's command could repeat one that has completed: the same call,
    /// or a call of the same task that the resumed run has not recognised.
    pub(super) fn has_completed(&self, step: &JournalStep) -> bool {
        let Some(command) = &step.command else { return false };
        let is_same_call = |id: &str| call_digest(id) == call_digest(&step.id);
        let is_another_attempt = self.unfinished_steps.iter().any(|id| is_same_call(id))
            || self.finished_steps.iter().any(|done| done.is_reached && is_same_call(&done.id));
        let kept = self.finished_steps.iter().filter_map(|done| {
            done.completed_command().map(|(id, command)| (id, command, done.is_reached))
        });
        let discarded = self.discarded_commands.iter().cloned();
        kept.chain(discarded.map(|(id, command)| (id, command, false))).any(
            |(id, other, is_reached)| {
                id == step.id || other == *command && !is_reached && !is_another_attempt
            },
        )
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
                done.migrate();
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
                self.retain_steps(|done| !done.precedes_resume || ids.contains(&done.id))
            }
            JournalEntry::Closed => finished_steps.for_each(|done| done.is_in_ledger = true),
        }
    }

    /// Returns a step's journalled result with what may have changed since, and marks the step as
    /// reached.
    pub(super) fn journalled_result(&mut self, step: &JournalStep) -> Option<JournalledResult> {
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
            is_failure_final: done.is_failure_final,
        });
        let finished = JournalledResult {
            response: Response { interrupted_state: earlier, ..response },

            touched,
            open: resources_to_recheck,
        };
        self.finished_steps[index].is_reached = true;
        Some(finished)
    }

    /// Opens the journal for appending. Removes the journals of the project's other runs on this
    /// host, which can then no longer be resumed.
    pub(super) fn open(&mut self, file: &Path, run_identity: RunIdentity) -> io::Result<()> {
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
            out.write_all(&wire::frames::encode(&header)?)?;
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
            unrecorded.iter().filter_map(|done| done.declaration.clone()).collect();
        let (Some((run_identity, _)), Some(host)) =
            (&self.header, unrecorded.iter().find_map(|done| done.host.clone()))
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
        let _ = storage::record_interrupted_run(run, &declarations);
        self.finished_steps.iter_mut().for_each(|done| done.is_in_ledger = true);
    }

    /// Appends a finished step and its paths' fingerprints. `diverges` first drops the old steps
    /// that the resumed run has not reached.
    pub(super) fn append_step(&mut self, done: FinishedStep, diverges: bool) -> io::Result<()> {
        let mut entries = Vec::new();
        // A loop continues after a failed item, so its later items have completed as they were.
        let is_kept = |old: &FinishedStep| {
            old.is_reached || old.command.is_some() && old.command == done.command
        };
        if diverges && !self.finished_steps.iter().all(is_kept) {
            self.retain_steps(is_kept);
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
        let fingerprints = step_paths.chain(earlier_paths).chain(unit_links).map(|path| {
            let fingerprint = path_fingerprint(&path);
            (path, fingerprint)
        });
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
    pub(super) fn append(&mut self, entries: &[JournalEntry], sync: bool) -> io::Result<()> {
        let Some(out) = &mut self.writer else { return Ok(()) };
        let mut frames = entries.iter().map(wire::frames::encode);
        let mut bytes = frames.next().transpose()?.unwrap_or_default();
        for frame in frames {
            bytes.extend(frame?);
        }
        out.write_all(&bytes)?;
        if sync { out.sync_data() } else { Ok(()) }
    }
}
