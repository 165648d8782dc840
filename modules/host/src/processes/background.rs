//! Async tasks, which continue after the agent has responded. Each runs in its own process and
//! session, and survives both the agent and the connection. Its result is written to a file in
//! Ansible's format.

use super::python::parse_cached_libraries;
use super::session::with_session_variables;
use crate::Host;
use crate::command::{absent_variables, io_error_message, systemd_scope};
use crate::review::job::JobPermit;
use protocol::change::Change;
use protocol::outcome::{Failure, FailureCause, ModuleError};
use protocol::value::{Map, Value};
use protocol::wire;
use protocol::wire::{JobSettings, Operation, Permission, Request, Response, Status};
use rustix::fs::FlockOperation;
use serde::{Deserialize, Serialize};
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

/// The default directory for results files.
pub const DEFAULT_ASYNC_DIR: &str = "~/.ansible_async";

/// An async job.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Job {
    /// The job ID, which is also the name of its results file.
    pub id: String,
    /// The ID of the run that started it.
    pub run: String,
    /// The path of the results file.
    pub file: PathBuf,
    /// The time limit.
    pub timeout_seconds: u64,
    /// The module request to run.
    pub request: Request,
    /// The file content that the module needs, fetched in advance because the job cannot reach the
    /// controller.
    pub contents: Vec<BundledContent>,
    permit: Option<JobPermit>,
}

/// File content bundled with a job.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct BundledContent {
    /// The hex digest of the content.
    pub hash: String,
    /// The bytes.
    #[serde(with = "wire::bytes")]
    pub data: Vec<u8>,
}

/// The arguments that reference file content by digest.
const CONTENT_ARGUMENTS: [&str; 2] = ["_blob", "_support"];

/// Returns true if `id` is a valid async job id, and so safe as a file name.
pub(crate) fn is_valid_job_id(id: &str) -> bool {
    !id.is_empty()
        && !id.starts_with('.')
        && id.chars().all(|c| c.is_ascii_alphanumeric() || c == '.')
}

impl Job {
    /// Builds the job for a request, and fetches the file content that its module will need. `run` is
    /// the ID of the current run.
    pub fn new(
        host: &mut Host,
        settings: JobSettings,
        mut request: Request,
        run: String,
    ) -> Result<Job, ModuleError> {
        let JobSettings { id, directory, timeout_seconds, is_awaited } = settings;
        if !is_valid_job_id(&id) {
            return Err(ModuleError::failed(format!("`{id}` is not a valid job ID")));
        }
        let file = host.expand_home(&directory).join(&id);
        let hashes = CONTENT_ARGUMENTS
            .iter()
            .filter_map(|name| request.args.get(*name)?.as_str())
            .flat_map(|text| parse_cached_libraries(text).unwrap_or_else(|| vec![text]))
            .map(str::to_owned);
        let contents = hashes
            .map(|hash| Ok(BundledContent { data: host.fetch_content(&hash)?.into_vec(), hash }))
            .collect::<Result<_, ModuleError>>()?;
        // The agent reviews and journals the start of the job, which cannot reach the controller.
        request.operation = Operation::RunModule;
        request.permission = Permission::Any;
        request.step = None;
        request.notifications.are_recorded = true;
        request.recording.undo.take_if(|_| !is_awaited);
        // A later `async_status` may read it.
        request.is_result_unused = false;
        Ok(Job { id, run, file, timeout_seconds, request, contents, permit: None })
    }

    /// Starts the job in a detached process that outlives this one, and returns its initial status
    /// (`ansible_job_id`, `results_file` …). It may change only the packages that the current request
    /// may change.
    pub fn start(mut self, host: &Host) -> Result<Map, ModuleError> {
        self.permit = host.permit_for_job();
        let directory = self.file.parent().unwrap_or(Path::new("/"));
        let io_failure = |action: &str, path: &Path, e: &io::Error| {
            ModuleError::failed(format!(
                "cannot {action} {}: {}",
                path.display(),
                io_error_message(e)
            ))
        };
        fs::create_dir_all(directory).map_err(|e| io_failure("create", directory, &e))?;
        fs::set_permissions(directory, Permissions::from_mode(0o700))
            .map_err(|e| io_failure("set the mode of", directory, &e))?;
        self.write_results_file(&self.base_status(false))
            .map_err(|e| io_failure("write", &self.file, &e))?;
        systemd_scope::enter();
        let program = Path::new("/proc/self/exe");
        let mut process = std::process::Command::new(program);
        process
            .args(["agent", "--job"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .envs(with_session_variables(Vec::new()));
        for name in absent_variables::get() {
            process.env_remove(name);
        }
        let new_session = || rustix::process::setsid().map(drop).map_err(io::Error::from);
        // SAFETY: Only async-signal-safe calls are allowed between fork and exec. The closure makes
        // one plain system call. It is needed because all processes in a session are terminated
        // when the session ends.
        unsafe {
            process.pre_exec(new_session);
        }
        let mut child = process.spawn().map_err(|e| io_failure("start", program, &e))?;
        if let Some(mut stdin) = child.stdin.take() {
            wire::frames::write_frame(&mut stdin, &self)
                .map_err(|e| io_failure("send the job to", program, &e))?;
        }
        // Reap the child, or it would remain a zombie for as long as the agent runs.
        std::thread::spawn(move || child.wait());
        Ok(self.base_status(false))
    }

    /// Reads the job that this process should run.
    ///
    /// # Errors
    /// Fails if no job can be read.
    pub fn receive(mut reader: impl Read) -> io::Result<Job> {
        wire::frames::read_frame(&mut reader)?
            .ok_or_else(|| io::Error::from(io::ErrorKind::UnexpectedEof))
    }

    /// Restricts the host of this process to the package changes that were reviewed for the job.
    pub fn restrict(&self, host: &mut Host) {
        self.permit.iter().for_each(|permit| host.memory.agent.set(permit.clone()));
    }

    /// Locks the job's results file to show that the job is running, for as long as the returned
    /// file stays open.
    ///
    /// # Errors
    /// Fails if the file is missing or already locked.
    pub fn lock_results_file(&self) -> io::Result<File> {
        let file = File::open(&self.file)?;
        rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(file)
    }

    /// Writes the module's response to the job's results file and marks the job as finished.
    pub fn finish(&self, response: Response) -> io::Result<()> {
        let mut state = self.base_status(true);
        let changed = !response.changes.is_empty();
        state.insert("changed".into(), changed.into());
        state.extend(response.returns);
        match response.status {
            Status::Failed(failure) => {
                state.insert("failed".into(), true.into());
                state.insert("msg".into(), failure.message.into());
                state.extend(failure.returns);
                if let Some(cause) = failure.cause {
                    state.insert("_cause".into(), Value::from_json(&serde_json::to_value(cause)?));
                }
            }
            Status::Skipped => drop(state.insert("skipped".into(), true.into())),
            Status::Done | Status::Unknown(_) | Status::Refused => {}
        }
        if !response.warnings.is_empty() {
            state.insert("warnings".into(), Value::list(response.warnings.iter().map(Value::str)));
        }
        let changes = serde_json::to_value(&response.changes).unwrap_or_default();
        state.insert("_changes".into(), Value::from_json(&changes));
        self.write_results_file(&state)
    }

    /// Marks the job as failed with `Timeout exceeded` in its results file.
    pub fn mark_timed_out(&self) -> io::Result<()> {
        let mut state = self.base_status(true);
        state.extend([
            (Value::from("failed"), Value::from(true)),
            ("msg".into(), "Timeout exceeded".into()),
        ]);
        self.write_results_file(&state)
    }

    /// Returns the basic fields of the job's status: its id, its results file, `started` and
    /// `finished`.
    fn base_status(&self, finished: bool) -> Map {
        let mut state = Map::default();
        state.insert("ansible_job_id".into(), self.id.as_str().into());
        state.insert("results_file".into(), self.file.display().to_string().into());
        state.insert("started".into(), true.into());
        state.insert("finished".into(), finished.into());
        state
    }

    /// Replaces the job's results file with `state` as JSON, atomically since it may be read at any
    /// time.
    fn write_results_file(&self, state: &Map) -> io::Result<()> {
        let temporary_path = self.file.with_extension(format!("{}.tmp", std::process::id()));
        let mut file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&temporary_path)?;
        file.write_all(Value::from(state.clone()).to_json_text().as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary_path, &self.file)
    }
}

/// The status of an async job.
pub struct JobStatus {
    /// The fields of its results file.
    pub state: Map,
    /// The changes that the job made, once it has finished.
    pub changes: Vec<Change>,
    /// Why it failed.
    pub cause: Option<FailureCause>,
}

impl Host {
    /// Reads the status and changes of the async job `id` from its results file in `directory`.
    ///
    /// # Errors
    /// Fails if the job does not exist or its file cannot be read.
    pub fn job_status(&self, directory: &str, id: &str) -> Result<JobStatus, ModuleError> {
        let file = self.job_file(directory, id)?;
        let text = match fs::read_to_string(&file) {
            Ok(text) => text,
            Err(e) if e.kind() == io::ErrorKind::NotFound => return Err(job_not_found(id)),
            Err(e) => {
                return Err(ModuleError::failed(format!(
                    "cannot read {}: {}",
                    file.display(),
                    io_error_message(&e)
                )));
            }
        };
        let state = Value::parse_json(&text).map_err(|e| {
            Failure::new(format!("could not parse job output: {e}"))
                .with("ansible_job_id", id)
                .with("finished", true)
        })?;
        let json = state.to_json();
        let mut state = state.as_map().cloned().unwrap_or_default();
        state.shift_remove("_changes");
        state.shift_remove("_cause");
        let cause = json.get("_cause").and_then(|cause| FailureCause::deserialize(cause).ok());
        let changes =
            json.get("_changes").cloned().and_then(|changes| serde_json::from_value(changes).ok());
        state.insert("results_file".into(), file.display().to_string().into());
        Ok(JobStatus { state, cause, changes: changes.unwrap_or_default() })
    }

    /// Returns true if an async job has finished or is still running, and false if it was killed or
    /// its file is gone. `start_result` is the status that starting it returned.
    pub fn is_job_running_or_finished(&self, start_result: &Map) -> bool {
        let Some(file) = start_result.get("results_file").and_then(Value::as_str) else {
            return false;
        };
        let state: serde_json::Value = fs::read(file)
            .ok()
            .and_then(|text| serde_json::from_slice(&text).ok())
            .unwrap_or_default();
        let is_locked =
            |file| rustix::fs::flock(file, FlockOperation::NonBlockingLockShared).is_err();
        state["finished"] == true || File::open(file).is_ok_and(is_locked)
    }

    /// Deletes the results file of an async job and returns its path. A plan only checks that it
    /// exists.
    ///
    /// # Errors
    /// Fails if the job does not exist or its file cannot be removed.
    pub fn remove_job_results(
        &mut self,
        directory: &str,
        id: &str,
    ) -> Result<PathBuf, ModuleError> {
        let file = self.job_file(directory, id)?;
        let removed =
            if self.live { fs::remove_file(&file) } else { fs::symlink_metadata(&file).map(drop) };
        match removed {
            Ok(()) => Ok(file),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Err(job_not_found(id)),
            Err(e) => Err(ModuleError::failed(format!(
                "cannot remove {}: {}",
                file.display(),
                io_error_message(&e)
            ))),
        }
    }

    /// Records the changes of an async job as the current task's own.
    pub fn record_job_changes(&mut self, changes: Vec<Change>) {
        changes.into_iter().for_each(|change| self.record_unchecked(change));
    }

    fn job_file(&self, directory: &str, id: &str) -> Result<PathBuf, ModuleError> {
        if is_valid_job_id(id) {
            Ok(self.expand_home(directory).join(id))
        } else {
            Err(job_not_found(id))
        }
    }
}

fn job_not_found(id: &str) -> ModuleError {
    let failure = Failure::new("could not find job").hint(
        "was it started by another user or on another host, or removed with `mode: cleanup`?",
    );
    failure.with("ansible_job_id", id).with("started", true).with("finished", true).into()
}
