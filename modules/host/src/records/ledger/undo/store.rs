//! The undo data on disk: `undo/OWNER/RUN/` holds `run.json`, `changes.jsonl`, and previous
//! contents in files named by their digests, or in packs.

mod private_backups;
pub(super) mod programs;

use super::messages::{RunEnd, StoredRun, UndoRecording};
use super::model::Record;
use super::pack::{MAX_PACKED_BYTES, PackWriter};
use super::resource::Resource;
use super::retention::{self, Fate};
use super::secrecy::KnownSecrets;
use crate::calls::io_error_message;
use crate::records::ledger::encoding::{digest as short_digest, size_and_mtime};
use crate::records::ledger::journal::encryption::RecordKeys;
use crate::records::ledger::report::RunReport;
use crate::records::ledger::run_numbers;
use crate::records::ledger::source::may_be_same_inventory;
use crate::state_files::store;
use formats::digest;
use protocol::ledger::TaskOwner;
use std::collections::{BTreeSet, HashMap};
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

const VERSION: u32 = 1;
/// The version of a run with a `Record::NewFiles`. Any other keeps `VERSION`, which earlier releases
/// read.
const VERSION_WITH_NEW_FILES: u32 = 2;
const METADATA_FILE: &str = "run.json";
const LOG_FILE: &str = "changes.jsonl";
const ENCRYPTED_EXTENSION: &str = "enc";
/// The store takes at most this fraction of the free space, so that tasks do not run out of it.
const FREE_SPACE_DIVISOR: u64 = 10;
/// Nothing is recorded on a file system with less free space.
const MIN_FREE_BYTES: u64 = 4 << 20;
/// The part of the size limit that is reserved for the log.
const LOG_RESERVE_BYTES: u64 = 64 << 10;

const TYPICAL_LINE_BYTES: usize = 512;
/// An undo that changes more resources puts the small contents of the others in a pack.
const MAX_UNPACKED_CONTENTS: usize = 100;
const LOW_DISK_SPACE: &str = "the disk was too full to keep the previous content";

fn owner_directory(owner: &TaskOwner) -> Option<PathBuf> {
    let name = short_digest(format!("{}\n{}", owner.project, owner.host));
    Some(store::state_file_path("undo")?.join(name))
}

/// Returns the directory of a run; `None` without a home directory or for an invalid ID.
pub(in crate::records::ledger) fn run_directory(owner: &TaskOwner, run: &str) -> Option<PathBuf> {
    let is_valid = !run.is_empty() && run.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    Some(owner_directory(owner).filter(|_| is_valid)?.join(run))
}

/// Moves the runs of a host or project that has been renamed.
pub(in crate::records::ledger) fn move_store(
    from: &TaskOwner,
    to: &TaskOwner,
) -> Result<(), String> {
    let Some((from, to)) = owner_directory(from).zip(owner_directory(to)) else { return Ok(()) };
    // One run may have used both names. Its data then stays apart.
    for run in entries(&from).filter(|run| !to.join(run.file_name()).exists()) {
        store::create_directory(&to)
            .and_then(|()| fs::rename(run.path(), to.join(run.file_name())))
            .map_err(|error| cannot_write(&to, &error))?;
    }
    Ok(())
}

/// Deletes all undo data of a project on an inventory host.
pub(in crate::records::ledger) fn delete_store(owner: &TaskOwner) -> Result<(), String> {
    let Some(directory) = owner_directory(owner).filter(|path| path.exists()) else {
        return Ok(());
    };
    fs::remove_dir_all(&directory).map_err(|error| cannot_write(&directory, &error))
}

/// Creates a run's directory, and makes the whole store private.
fn create_directory(directory: &Path) -> io::Result<()> {
    let root = directory.ancestors().nth(2).ok_or(io::ErrorKind::NotFound)?;
    store::create_directory(directory)?;
    fs::set_permissions(root, Permissions::from_mode(0o700))
}

/// Applies `change` to a run's `run.json`, creating the file and its directory if necessary.
fn update_run_metadata(
    directory: &Path,
    recording: &UndoRecording,
    change: impl FnOnce(&mut StoredRun),
) -> Result<(), String> {
    create_directory(directory).map_err(|error| cannot_write(directory, &error))?;
    let update = |run: &mut StoredRun| {
        if run.id.is_empty() {
            (run.version, run.id) = (VERSION, recording.run.clone());
            (run.started, run.is_undo) = (recording.started, recording.is_undo);
            run.number = Some(next_number(&recording.owner));
            run.inventory.clone_from(&recording.inventory);
            run.controller.clone_from(&recording.controller);
            run.has_only_recorded_tasks = recording.has_only_recorded_tasks;
            run.host = Some(recording.owner.host.clone());
        }
        run.key_owners.extend(recording.key_owner.clone());
        run.began_on_resume |= recording.began_on_resume;
        run.rollout.merge(&recording.rollout);
        change(run);
    };
    store::edit_volatile(&directory.join(METADATA_FILE), update, |_| false)
}

fn next_number(owner: &TaskOwner) -> u64 {
    // An unreadable store is reported when the run ends.
    let runs = stored_runs(owner).unwrap_or_default();
    run_numbers::next(runs.iter().filter_map(|run| run.number))
}

fn cannot_write(path: &Path, error: &io::Error) -> String {
    format!("cannot write {}: {}", path.display(), io_error_message(error))
}

/// Reads a run's `run.json`. If it is unreadable or from a later release, the run is treated as
/// expired, so that it is reported instead of skipped.
pub(super) fn read_run_metadata(directory: &Path) -> StoredRun {
    let id = directory.file_name().unwrap_or_default().to_string_lossy().into_owned();
    match store::read::<StoredRun>(&directory.join(METADATA_FILE)) {
        Ok(run) if matches!(run.version, VERSION | VERSION_WITH_NEW_FILES) => {
            StoredRun { id, ..run }
        }
        _ => StoredRun { id, has_changes: true, is_expired: true, ..StoredRun::default() },
    }
}

fn entries(directory: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten()
}

/// Returns the runs of a project on an inventory host, oldest first.
pub(in crate::records::ledger) fn stored_runs(owner: &TaskOwner) -> Result<Vec<StoredRun>, String> {
    let Some(directory) = owner_directory(owner) else { return Ok(Vec::new()) };
    let runs = fs::read_dir(&directory)
        .and_then(|entries| entries.map(|entry| Ok(read_run_metadata(&entry?.path()))).collect());
    let mut runs: Vec<StoredRun> = match runs {
        Ok(runs) => runs,
        Err(error)
            if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) =>
        {
            Vec::new()
        }
        Err(error) => {
            let reason = io_error_message(&error);
            return Err(format!("{} cannot be read: {reason}", directory.display()));
        }
    };
    runs.sort_by_key(StoredRun::position);
    Ok(runs)
}

fn data_bytes(directory: &Path) -> u64 {
    let files = entries(directory).filter(|entry| entry.file_name() != METADATA_FILE);
    files
        .filter(|entry| !programs::is_program(&entry.path()))
        .filter_map(|entry| entry.metadata().ok())
        .map(|file| file.len())
        .sum()
}

/// Deletes a run's changes. Its metadata stays, so that an undo can report what is missing.
fn expire(directory: &Path) -> Result<(), String> {
    let mark = |run: &mut StoredRun| run.is_expired = true;
    store::edit_volatile(&directory.join(METADATA_FILE), mark, |_| false)?;
    entries(directory)
        .filter(|entry| entry.file_name() != METADATA_FILE)
        .try_for_each(|entry| fs::remove_file(entry.path()))
        .map_err(|error| cannot_write(directory, &error))
}

/// Records the end of a run, and deletes the data of the runs beyond the limit. Does nothing if the
/// run has neither changed nor reported anything, and has ended as well as the previous one.
pub(in crate::records::ledger) fn finish_run(report: &RunReport) -> Result<(), String> {
    let Some((recording, host_run)) = report.recording.as_ref().zip(report.run.hosts.first())
    else {
        return Ok(());
    };
    let Some(directory) = run_directory(&recording.owner, &recording.run) else { return Ok(()) };
    let has_reported = host_run.changed + host_run.failed > 0;
    let has_succeeded = host_run.failed == 0 && !report.is_interrupted;
    // An undo returns to the last success, so it must know of one that follows a failure.
    let is_news = has_reported || !has_succeeded || !report.irreversible.is_empty();
    if !is_news && !directory.exists() && !has_last_run_failed(recording) {
        return Ok(());
    }
    let Some(runs_directory) = directory.parent() else { return Ok(()) };
    if recording.limits.runs == 0 && !directory.exists() {
        return delete_store(&recording.owner);
    }
    // After a power failure, a run that is marked as ended must have its whole log.
    if let Ok(log) = File::open(directory.join(LOG_FILE)) {
        log.sync_data().map_err(|error| cannot_write(&directory, &error))?;
    }
    let end = RunEnd {
        run: report.run.id.clone(),
        has_reported,
        has_succeeded,
        irreversible: report.irreversible.clone(),
        unreported: report.unreported.clone(),
        users: report.users.clone(),
        omits_tasks: report.scope.omits_tasks,
        delegates: report.scope.delegates.clone(),
        handlers: report.scope.unrepeatable_handlers.clone(),
        number: Some(run_numbers::clock()),
        commands: report.scope.commands.clone(),
        checks: report.scope.checks.clone(),
    };
    let log = fs::read(directory.join(LOG_FILE)).ok();
    update_run_metadata(&directory, recording, |run| {
        run.log_bytes = log.as_ref().map(|log| log.len() as u64);
        run.footprint = log.as_deref().map(retention::footprint);
        run.ends.retain(|existing| existing.run != end.run);
        run.ends.push(end);
    })?;
    // An undo may be repeated, and then needs the runs that it reverts.
    if recording.is_undo {
        return Ok(());
    }
    let runs = stored_runs(&recording.owner)?;
    for (run, fate) in retention::surplus_runs(&runs, recording.limits.runs) {
        let directory = runs_directory.join(&run.id);
        match fate {
            Fate::Expire => expire(&directory)?,
            Fate::Forget => {
                fs::remove_dir_all(&directory).map_err(|error| cannot_write(&directory, &error))?;
            }
        }
    }
    Ok(())
}

fn has_last_run_failed(recording: &UndoRecording) -> bool {
    let is_own = |run: &&StoredRun| may_be_same_inventory(&run.inventory, &recording.inventory);
    stored_runs(&recording.owner)
        .is_ok_and(|runs| runs.iter().rfind(is_own).is_some_and(|run| !run.has_succeeded()))
}

/// Reads a run's log. Returns its records, and whether any are unreadable or missing.
pub(super) fn read_log(directory: &Path, run: &StoredRun) -> io::Result<(Vec<Record>, bool)> {
    let bytes = fs::read(directory.join(LOG_FILE))?;
    let (records, is_damaged) = parse_log(&bytes);
    let is_truncated = match run.log_bytes {
        Some(expected) => (bytes.len() as u64) < expected,
        None => bytes.is_empty() && !run.ends.is_empty(),
    };
    Ok((records, is_damaged || is_truncated))
}

/// Returns the size and modification time of a run's log, to which records are only appended.
pub(super) fn log_stamp(directory: &Path) -> Option<String> {
    size_and_mtime(&directory.join(LOG_FILE))
}

fn parse_log(bytes: &[u8]) -> (Vec<Record>, bool) {
    let (mut records, mut is_damaged) = (Vec::new(), false);
    for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
        match serde_json::from_slice(line) {
            Ok(record) => records.push(record),
            Err(_) => is_damaged = true,
        }
    }
    (records, is_damaged)
}

fn encrypted_path(directory: &Path, hash: &str) -> PathBuf {
    directory.join(format!("{hash}.{ENCRYPTED_EXTENSION}"))
}

/// Returns what is needed to decrypt the content with this digest, if one of these runs has encrypted it.
pub(super) fn required_key(directories: &[PathBuf], hash: &str) -> Option<String> {
    directories.iter().find(|directory| encrypted_path(directory, hash).exists())?;
    // A run that deletes a secret also encrypts the backups of earlier runs.
    let runs = directories.iter().map(|directory| read_run_metadata(directory));
    let (mut owners, mut has_team_key) = (BTreeSet::new(), false);
    for run in runs.filter(|run| run.has_changes) {
        has_team_key |= run.key_owners.is_empty();
        owners.extend(run.key_owners.iter().map(|owner| format!("the key of {owner}")));
    }
    let team = has_team_key.then(|| "the vault password of that run".to_owned());
    Some(team.into_iter().chain(owners).collect::<Vec<_>>().join(" or "))
}

/// How a backup is stored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Storage {
    /// In clear, possibly in a pack.
    Public,
    /// In clear, in a file of its own, so that it can be encrypted later.
    Private,
    Encrypted,
}

/// Returns the content with this digest from any of these runs, unless it is missing or damaged.
pub(super) fn read_content(
    directories: &[PathBuf],
    hash: &str,
    keys: &RecordKeys,
) -> Option<Vec<u8>> {
    if !hash.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    let mut copies = directories.iter().filter_map(|directory| {
        let decrypt = || keys.decrypt(&fs::read(encrypted_path(directory, hash)).ok()?);
        fs::read(directory.join(hash)).ok().or_else(decrypt)
    });
    copies.find(|bytes| digest::content_hash(bytes) == hash)
}

/// Appends to the undo data of one run.
pub(super) struct UndoLogWriter {
    pub(super) recording: UndoRecording,
    /// True if this run has written a secret into a crontab. The ledger records that only when the
    /// run ends.
    pub(super) has_secret_cron_entry: bool,
    /// The resources whose content before the run has been recorded, with its digest.
    pub(super) backed_up: HashMap<Resource, Option<String>>,
    pub(super) secrets: KnownSecrets,
    directory: PathBuf,
    log: File,
    pack: PackWriter,
    private: private_backups::State,
    /// True once this writer has raised the run's version.
    has_raised_version: bool,
    /// The size of this run's data.
    run_bytes: u64,
    /// The sizes and directories of the earlier runs that may be deleted, newest first.
    earlier_runs: Vec<(u64, PathBuf)>,
}

impl UndoLogWriter {
    /// Opens a run's log. Returns `None` for a user without a home directory, who keeps no state.
    pub(super) fn open(recording: UndoRecording) -> Result<Option<UndoLogWriter>, String> {
        let Some(directory) = run_directory(&recording.owner, &recording.run) else {
            return Ok(None);
        };
        if free_bytes(&directory) < MIN_FREE_BYTES {
            return Err("the disk of the state directory is full".to_owned());
        }
        update_run_metadata(&directory, &recording, |run| run.has_changes = true)?;
        let path = directory.join(LOG_FILE);
        let log = OpenOptions::new().append(true).create(true).mode(0o600).open(&path);
        let log = log.map_err(|error| cannot_write(&path, &error))?;
        // An undo must not delete the runs that it is reverting.
        let runs = if recording.is_undo { Vec::new() } else { stored_runs(&recording.owner)? };
        let earlier_runs = runs
            .iter()
            .rev()
            .filter(|run| run.has_changes && !run.is_expired && run.id != recording.run)
            .map(|run| directory.with_file_name(&run.id))
            .map(|directory| (data_bytes(&directory), directory))
            .collect();
        let run_bytes = data_bytes(&directory);
        let has_secret_cron_entry = false;
        Ok(Some(UndoLogWriter {
            recording,
            has_secret_cron_entry,
            backed_up: HashMap::new(),
            secrets: KnownSecrets::default(),
            directory,
            log,
            pack: PackWriter::default(),
            private: private_backups::State::default(),
            has_raised_version: false,
            run_bytes,
            earlier_runs,
        }))
    }

    /// Returns the writer for the next request: this one, unless the request has another run.
    pub(super) fn continue_with(
        mut self,
        recording: UndoRecording,
    ) -> Result<Option<UndoLogWriter>, String> {
        let previous = std::mem::replace(&mut self.recording.rollout, recording.rollout.clone());
        if self.recording != recording {
            return UndoLogWriter::open(recording);
        }
        if !recording.rollout.waves.is_subset(&previous.waves) {
            update_run_metadata(&self.directory, &recording, |_| ())?;
        }
        Ok(Some(self))
    }

    /// Returns the number of bytes that this run's contents may still take.
    pub(super) fn bytes_left(&self) -> u64 {
        self.recording.limits.bytes.saturating_sub(self.run_bytes + LOG_RESERVE_BYTES)
    }

    fn total_bytes(&self) -> u64 {
        self.run_bytes + self.earlier_runs.iter().map(|(size, _)| size).sum::<u64>()
    }

    /// Deletes the oldest runs until `size` more bytes fit within the limit.
    fn evict_to_fit(&mut self, size: u64) -> Result<(), String> {
        while self.total_bytes() + size > self.recording.limits.bytes {
            let Some((_, oldest)) = self.earlier_runs.pop() else {
                return Err("the undo data has reached its size limit".to_owned());
            };
            expire(&oldest)?;
        }
        Ok(())
    }

    pub(super) fn append(&mut self, record: &Record) -> Result<(), String> {
        if matches!(record, Record::NewFiles(_)) && !self.has_raised_version {
            let raise = |run: &mut StoredRun| run.version = VERSION_WITH_NEW_FILES;
            update_run_metadata(&self.directory, &self.recording, raise)?;
            self.has_raised_version = true;
        }
        // The line break comes first, so that a write that was cut short damages only its own line.
        let mut line = Vec::with_capacity(TYPICAL_LINE_BYTES);
        line.push(b'\n');
        serde_json::to_writer(&mut line, record).map_err(|error| error.to_string())?;
        self.evict_to_fit(line.len() as u64)?;
        self.log.write_all(&line).map_err(|error| cannot_write(&self.directory, &error))?;
        self.run_bytes += line.len() as u64;
        Ok(())
    }

    /// Keeps content under its digest.
    ///
    /// # Errors
    /// Returns the reason why it was not kept.
    pub(super) fn save(
        &mut self,
        hash: &str,
        content: Vec<u8>,
        storage: Storage,
    ) -> Result<(), String> {
        let (path, content) = if storage == Storage::Encrypted {
            let encrypted = self.recording.keys.encrypt(content);
            (
                encrypted_path(&self.directory, hash),
                encrypted.ok_or("the previous content could not be encrypted")?,
            )
        } else {
            (self.directory.join(hash), content)
        };
        let size = content.len() as u64;
        // A task may reveal that content is secret, which must then be deleted. An undo has no tasks.
        let is_packed = self.recording.is_undo
            && storage == Storage::Public
            && content.len() <= MAX_PACKED_BYTES
            && self.backed_up.len() > MAX_UNPACKED_CONTENTS;
        let is_saved = if is_packed {
            self.pack.contains(hash)
        } else {
            fs::metadata(&path).is_ok_and(|saved| saved.len() == size)
        };
        if is_saved {
            return Ok(());
        }
        let total = self.total_bytes();
        let allowed = free_bytes(&self.directory).saturating_add(total) / FREE_SPACE_DIVISOR;
        if (total + size).min(self.recording.limits.bytes) > allowed {
            return Err(LOW_DISK_SPACE.to_owned());
        }
        self.evict_to_fit(size)?;
        if is_packed {
            let written = self.pack.append(&self.directory, hash, &content);
            self.run_bytes += written.map_err(|error| cannot_write(&self.directory, &error))?;
            return Ok(());
        }
        let file =
            OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&path);
        if let Err(error) = file.and_then(|mut file| file.write_all(&content)) {
            // If the removal fails, `read_content` rejects the partial copy by its digest.
            let _ = fs::remove_file(&path);
            return Err(cannot_write(&self.directory, &error));
        }
        self.run_bytes += size;
        Ok(())
    }
}

/// Returns the free space of the file system that holds `path` or its nearest existing parent.
fn free_bytes(path: &Path) -> u64 {
    let status = path.ancestors().find_map(|path| rustix::fs::statvfs(path).ok());
    // Some virtual file systems report no size at all.
    let status = status.filter(|status| status.f_blocks > 0);
    status.map_or(u64::MAX, |status| status.f_bavail.saturating_mul(status.f_frsize))
}
