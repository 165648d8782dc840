//! The job that applies the saved plans in a directory.
//!
//! A plan is renamed while it is applied, so that the next one can be delivered under the same
//! name. No plan ever replaces another.

use super::Server;
use language::diagnostic::{EXIT_DONE, EXIT_FAILED, EXIT_INPUT, EXIT_STALE, EXIT_UNREACHABLE};
use plan::document::PlanDocument;
use plan::staleness::is_unreachable;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use terminal::output::eprint;

/// Appended to a plan's name while it is applied.
const APPLYING_EXTENSION: &str = "applying";

impl Server {
    /// Applies each saved plan in a directory and moves it to `applied`, `stale` or `failed`. A
    /// plan with an unreachable host is left in place. Returns the highest exit code.
    pub(super) async fn apply_saved_plans(&self, job: &str, directory: &Path) -> u8 {
        let directory = self.directory.join(directory);
        let (_lock, plans) = match lock_and_list(&directory) {
            Ok(found) => found,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                eprint(&format!("{job}: another job is applying {}\n", directory.display()));
                return EXIT_UNREACHABLE;
            }
            Err(error) => {
                eprint(&format!("{job}: cannot read {}: {error}\n", directory.display()));
                return EXIT_INPUT;
            }
        };
        let mut highest_exit_code = EXIT_DONE;
        for plan in plans {
            if *self.shutdown_requested.borrow() {
                break;
            }
            let code =
                self.apply_saved_plan(job, &directory, &plan).await.unwrap_or_else(|error| {
                    eprint(&format!("{job}: cannot move {}: {error}\n", plan.display()));
                    EXIT_FAILED
                });
            highest_exit_code = highest_exit_code.max(code);
        }
        highest_exit_code
    }

    /// Applies one plan, moves it to the directory for its outcome, and returns the exit code.
    async fn apply_saved_plan(&self, job: &str, directory: &Path, plan: &Path) -> io::Result<u8> {
        let claimed_path = std::path::absolute(plan.with_added_extension(APPLYING_EXTENSION))?;
        fs::rename(plan, &claimed_path)?;
        let mut arguments = vec![
            "apply".to_owned(),
            claimed_path.display().to_string(),
            "--require-all-hosts".into(),
        ];
        if can_be_resumed(&claimed_path) {
            arguments.push("--resume".into());
        }
        let (code, _) = self.run_command(job, &arguments).await;
        let target = match code {
            EXIT_DONE => directory.join("applied"),
            EXIT_UNREACHABLE => directory.to_owned(),
            EXIT_STALE => directory.join("stale"),
            _ => directory.join("failed"),
        };
        fs::create_dir_all(&target)?;
        move_to_free_name(&claimed_path, &target.join(plan.file_name().unwrap_or_default()))?;
        Ok(code)
    }
}

/// Locks a directory against other jobs, and returns the lock and the plans in order. Restores the
/// names of plans that a killed server left behind.
fn lock_and_list(directory: &Path) -> io::Result<(File, Vec<PathBuf>)> {
    let lock = File::open(directory)?;
    // Some network file systems cannot lock a directory. Hosts still accept each plan only once.
    if let Err(TryLockError::WouldBlock) = lock.try_lock() {
        return Err(ErrorKind::WouldBlock.into());
    }
    for claimed in files_with_extension(directory, APPLYING_EXTENSION)? {
        move_to_free_name(&claimed, &claimed.with_extension(""))?;
    }
    Ok((lock, files_with_extension(directory, "json")?))
}

fn files_with_extension(directory: &Path, extension: &str) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.extension().is_some_and(|actual| actual == extension) {
            paths.push(path);
        }
    }
    paths.sort();
    Ok(paths)
}

/// Returns true if an apply of this plan has begun and could still finish. It cannot if a host was
/// unreachable when the plan was made.
fn can_be_resumed(path: &Path) -> bool {
    // `apply` reports a plan that cannot be read.
    let Ok(saved) = PlanDocument::load(path) else { return false };
    saved.applied.is_some()
        && !saved.is_fully_applied
        && !saved.plan.hosts().into_iter().any(|host| is_unreachable(&saved.plan, host))
}

/// Moves a plan to `preferred_path`, or to `NAME-1.json` and so on if that exists. Those names sort
/// before `NAME.json`, so a plan that is retried is still applied first.
fn move_to_free_name(from: &Path, preferred_path: &Path) -> io::Result<()> {
    let stem = preferred_path.file_stem().unwrap_or_default().to_string_lossy();
    let (mut target, mut number) = (preferred_path.to_owned(), 0_u64);
    loop {
        // Unlike a rename, a link fails if the name is taken.
        match fs::hard_link(from, &target) {
            Ok(()) => return fs::remove_file(from),
            // Not every file system supports links, and another user's file cannot be linked.
            Err(error) if error.kind() != ErrorKind::AlreadyExists && !target.exists() => {
                return fs::rename(from, &target);
            }
            Err(_) => number += 1,
        }
        target = preferred_path.with_file_name(format!("{stem}-{number}.json"));
    }
}
