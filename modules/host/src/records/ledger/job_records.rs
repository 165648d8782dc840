//! Passes what async jobs declare to the ledger.
//!
//! A job is a process of its own, which may outlive its run. It leaves its declaration in a file under
//! `jobs` in the state directory. Every agent reads those files before each request, and the next run
//! that ends enters them in the ledger and deletes them.

use super::model::Ledger;
use super::tracker::Declaration;
use crate::Host;
use crate::state_files::store;
use protocol::ledger::{HostRun, Run};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

const DIRECTORY: &str = "jobs";
const EXTENSION: &str = "json";
const VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
struct JobRecord {
    version: u32,
    /// The ID of the run that started the job.
    run: String,
    declaration: Declaration,
}

/// Stores what the job `id` of a run has declared. A user without a home directory keeps no records.
///
/// # Errors
/// The file cannot be written.
pub fn save_job_record(id: &str, run: &str, declaration: Declaration) -> Result<(), String> {
    let Some(directory) = store::state_file_path(DIRECTORY) else { return Ok(()) };
    let file = directory.join(format!("{id}.{EXTENSION}"));
    let record = JobRecord { version: VERSION, run: run.to_owned(), declaration };
    store::with_directory_lock(&file, |directory| {
        store::replace_locked(&file, directory, &serde_json::to_vec(&record)?, true)
    })
}

/// The job records that an agent has read.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct CollectedJobs {
    files: BTreeSet<PathBuf>,
    /// The records of jobs that other runs have started.
    of_other_runs: Vec<JobRecord>,
}

impl CollectedJobs {
    /// Reads the new records, and returns the declarations of those that belong to `run`.
    pub(super) fn collect(&mut self, host: &mut Host, run: Option<&str>) -> Vec<Declaration> {
        let mut own = Vec::new();
        for file in record_files() {
            if self.files.contains(&file) {
                continue;
            }
            let Ok(Some(record)) = read(&file) else { continue };
            self.files.insert(file);
            host.invalidate_secret_files();
            if Some(record.run.as_str()) == run {
                own.push(record.declaration);
            } else {
                self.of_other_runs.push(record);
            }
        }
        own
    }

    /// Enters the jobs of other runs in the ledger.
    pub(super) fn record_other_runs(&self, host: &mut Host, ledger: &mut Ledger) {
        for JobRecord { run, declaration, .. } in &self.of_other_runs {
            let Some(owner) = &declaration.owner else { continue };
            let clone = ledger.find_run(run).and_then(|run| run.clone.clone());
            let hosts = vec![HostRun { host: owner.host.clone(), ..HostRun::default() }];
            let run = Run {
                id: run.clone(),
                project: owner.project.clone(),
                hosts,
                clone,
                ..Run::default()
            };
            ledger.record_late_task(host, run, declaration);
        }
    }

    /// Deletes the files, once the ledger has their content.
    pub(super) fn delete_files(&self) {
        for file in &self.files {
            // A file that remains is entered again, with the same result.
            let _ = fs::remove_file(file);
        }
    }
}

/// The files that finished jobs have written, and whose content must not be shown.
#[derive(Default)]
pub(crate) struct ConcealedFiles {
    pub(crate) secret: Vec<PathBuf>,
    pub(crate) with_hidden_diffs: Vec<PathBuf>,
}

/// Returns the concealed files of the jobs that are not in the ledger yet.
pub(crate) fn concealed_files() -> Result<ConcealedFiles, String> {
    let mut files = ConcealedFiles::default();
    for file in record_files() {
        let Some(JobRecord { declaration, .. }) = read(&file)? else { continue };
        for finding in declaration.findings.iter().filter(|finding| !finding.absent) {
            let path = finding.claim.id.whole().path();
            files.secret.extend(path.clone().filter(|_| finding.secret));
            files.with_hidden_diffs.extend(path.filter(|_| declaration.task.hides_diff));
        }
    }
    Ok(files)
}

fn record_files() -> BTreeSet<PathBuf> {
    let entries =
        store::state_file_path(DIRECTORY).into_iter().flat_map(fs::read_dir).flatten().flatten();
    entries
        .map(|entry| entry.path())
        .filter(|path| path.extension().is_some_and(|it| it == EXTENSION))
        .collect()
}

/// Returns `None` if another agent has just deleted the file.
fn read(file: &Path) -> Result<Option<JobRecord>, String> {
    let Some(bytes) = store::read_bytes(file)? else { return Ok(None) };
    let record: JobRecord = store::parse(file, &bytes)?;
    if record.version > VERSION {
        return Err(format!("{} was written by a newer version of this program", file.display()));
    }
    Ok(Some(record))
}
