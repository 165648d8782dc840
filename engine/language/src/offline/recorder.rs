//! Collects the findings of a tolerant process. The state is process-wide, because files are read
//! from many places.

use super::{
    Cause, ExpectedTask, FileUse, Findings, Mistake, UnevaluatedTask, checkout, is_tolerant,
};
use crate::diagnostic::{Diagnostic, Result};
use crate::locks::lock;
use crate::source::SourceLocation;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex};

#[derive(Default)]
struct Recorded {
    mistakes: BTreeMap<Mistake, Diagnostic>,
    warnings: BTreeSet<Mistake>,
    unselected: BTreeMap<PathBuf, BTreeMap<String, String>>,
    variables: BTreeMap<String, Option<Mistake>>,
    causes: BTreeMap<String, Cause>,
    files: HashMap<PathBuf, FileUse>,
    /// By paths such as `group_vars/web`.
    variable_directories: HashMap<PathBuf, FileUse>,
    /// By location and digest.
    unevaluated: BTreeMap<(String, String), UnevaluatedTask>,
    /// The noun and text of each task, by file and line.
    expected_tasks: BTreeMap<(PathBuf, u32), (&'static str, String)>,
    evaluated_tasks: HashSet<(PathBuf, u32)>,
    tasks: BTreeSet<String>,
    hosts: BTreeSet<String>,
    assumed_directories: BTreeSet<PathBuf>,
    handlers: BTreeMap<String, Option<Mistake>>,
}

static RECORDED: LazyLock<Mutex<Recorded>> = LazyLock::new(Mutex::default);

thread_local! {
    static IS_ONLY_LOADING: Cell<bool> = const { Cell::new(false) };
}

fn update(change: impl FnOnce(&mut Recorded)) {
    if is_tolerant() {
        change(&mut lock(&RECORDED));
    }
}

fn raise(files: &mut HashMap<PathBuf, FileUse>, path: &Path, file_use: FileUse) {
    if files.get(path).is_none_or(|previous| *previous < file_use) {
        files.insert(path.to_owned(), file_use);
    }
}

pub(super) fn record_cause(digest: &str, cause: &Cause) {
    update(|recorded| {
        _ = recorded.causes.entry(digest.to_owned()).or_insert_with(|| cause.clone())
    });
}

pub(super) fn cause_of(digest: &str) -> Option<Cause> {
    lock(&RECORDED).causes.get(digest).cloned()
}

/// Records an error that keeps nothing from being evaluated.
pub fn record_mistake(error: Diagnostic) {
    update(|recorded| _ = recorded.mistakes.entry(Mistake::of(&error)).or_insert(error));
}

/// Records an error that keeps a part of `file` from being evaluated, and returns its cause.
///
/// # Errors
/// Returns the error itself unless the process is tolerant.
pub fn tolerate(error: impl Into<Box<Diagnostic>>, file: &Path) -> Result<Cause> {
    let error = error.into();
    if !is_tolerant() {
        return Err(error);
    }
    let cause = Cause::of_error(&error, file);
    record_file(file, FileUse::Partial(cause.clone()));
    Ok(cause)
}

/// Records how far a file was evaluated.
pub fn record_file(path: &Path, file_use: FileUse) {
    update(|recorded| raise(&mut recorded.files, path, file_use));
}

/// Records that a file was read. That counts as a use, except inside [`without_use`].
pub fn record_read(path: &Path) {
    record_file(path, if IS_ONLY_LOADING.get() { FileUse::Loaded } else { FileUse::Used });
}

/// Calls `load`, which reads files that may turn out to apply to no host.
pub fn without_use<T>(load: impl FnOnce() -> T) -> T {
    let before = IS_ONLY_LOADING.replace(true);
    let result = load();
    IS_ONLY_LOADING.set(before);
    result
}

/// Records how far the files of a group or host were evaluated. `directory` is `group_vars` or
/// `host_vars`.
pub fn record_variable_directory(directory: &str, name: &str, file_use: FileUse) {
    update(|recorded| {
        raise(&mut recorded.variable_directories, &Path::new(directory).join(name), file_use)
    });
}

pub(super) fn record_assumed_directory(path: &Path) {
    update(|recorded| _ = recorded.assumed_directories.insert(path.to_owned()));
}

/// Records that a role notifies a handler. `error` is set if only a missing role can have that handler.
pub fn record_handler(role: &str, handler: &str, error: Option<&Diagnostic>) {
    update(|recorded| {
        let mistake = recorded.handlers.entry(format!("{role} : {handler}")).or_default();
        *mistake = mistake.take().or_else(|| error.map(Mistake::of));
    });
}

/// Records that a task needs a variable. `error` is set if only an unreadable source can define it.
pub fn record_variable(name: &str, error: Option<&Diagnostic>) {
    update(|recorded| {
        let mistake = recorded.variables.entry(name.to_owned()).or_default();
        *mistake = mistake.take().or_else(|| error.map(Mistake::of));
    });
}

/// Records a warning, so that a diff can report the new ones.
pub fn record_warning(warning: &Diagnostic) {
    update(|recorded| _ = recorded.warnings.insert(Mistake::of(warning)));
}

/// Records that the task at `location` is not evaluated because of the tag `never`. `tag` selects it.
pub fn record_unselected(location: &SourceLocation, tag: &str) {
    update(|recorded| {
        let text = task_text(location);
        let file = checkout::resolve(location.source.path());
        if file.to_str().is_some() && !location.source.is_secret() {
            recorded.unselected.entry(file).or_default().insert(text, tag.to_owned());
        }
    });
}

/// Returns the lines of the task at `location`, without their indentation.
fn task_text(location: &SourceLocation) -> String {
    let indentation = location.column.saturating_sub(1) as usize;
    let is_inside = |line: &&str| line.chars().take(indentation).all(char::is_whitespace);
    let rest = (location.line + 1..).map_while(|number| location.source.line(number));
    let lines = location.source.line(location.line).into_iter().chain(rest.take_while(is_inside));
    lines.map(str::trim).collect::<Vec<_>>().join("\n").trim_end().to_owned()
}

/// Records a task whose change a diff must mention, even if no host runs it.
pub fn record_expected_task(noun: &'static str, location: &SourceLocation) {
    update(|recorded| {
        let key = (location.source.path().to_owned(), location.line);
        if !location.source.is_secret() {
            recorded.expected_tasks.entry(key).or_insert_with(|| (noun, task_text(location)));
        }
    });
}

/// Records that a host runs, or may run, the task at `location`.
pub fn record_evaluated_task(location: &SourceLocation) {
    update(|recorded| {
        recorded.evaluated_tasks.insert((location.source.path().to_owned(), location.line));
    });
}

/// Records that a host has reached a task.
pub fn record_task(host: &str, name: &str) {
    update(|recorded| {
        recorded.hosts.insert(host.to_owned());
        recorded.tasks.insert(name.to_owned());
    });
}

/// Records that a task was skipped on a guess.
pub fn record_unevaluated(mut task: UnevaluatedTask) {
    let (key, hosts) = ((task.place.clone(), task.digest.clone()), std::mem::take(&mut task.hosts));
    update(|recorded| recorded.unevaluated.entry(key).or_insert(task).hosts.extend(hosts));
}

/// Returns the recorded errors, by file and line.
pub fn mistakes() -> Vec<Diagnostic> {
    lock(&RECORDED).mistakes.values().cloned().collect()
}

/// Returns the recorded causes.
pub fn causes() -> BTreeSet<Cause> {
    lock(&RECORDED).causes.values().cloned().collect()
}

/// Returns everything that this process has recorded.
pub fn findings() -> Findings {
    let recorded = lock(&RECORDED);
    let mut files = HashMap::new();
    for (path, file_use) in &recorded.files {
        let owners = variable_directories_of(path);
        let inherited = owners.iter().filter_map(|owner| recorded.variable_directories.get(owner));
        raise(&mut files, &checkout::resolve(path), inherited.fold(file_use, Ord::max).clone());
    }
    let expected_tasks = recorded.expected_tasks.iter().map(|(key, (noun, text))| ExpectedTask {
        file: checkout::resolve(&key.0),
        description: format!("the {noun} at line {}", key.1),
        text: text.clone(),
        is_evaluated: recorded.evaluated_tasks.contains(key),
    });
    Findings {
        expected_tasks: expected_tasks.filter(|task| task.file.to_str().is_some()).collect(),
        mistakes: recorded.mistakes.keys().cloned().collect(),
        warnings: recorded.warnings.iter().cloned().collect(),
        unselected: recorded.unselected.clone(),
        variables: recorded.variables.clone(),
        causes: recorded.causes.clone(),
        // JSON cannot hold other paths, so such files count as not read.
        files: files.into_iter().filter(|(path, _)| path.to_str().is_some()).collect(),
        unevaluated: recorded.unevaluated.values().cloned().collect(),
        tasks: recorded.tasks.clone(),
        hosts: recorded.hosts.clone(),
        assumed_directories: recorded.assumed_directories.clone(),
        handlers: recorded.handlers.clone(),
    }
}

/// Returns `group_vars/web` for a path such as `inventory/group_vars/web.yaml`. A name may itself
/// end in what looks like an extension, so there are several candidates.
fn variable_directories_of(path: &Path) -> Vec<PathBuf> {
    let parts = path.iter().skip_while(|part| *part != "group_vars" && *part != "host_vars");
    let has_extension = |path: &&PathBuf| {
        path.extension()
            .is_some_and(|found| ["yml", "yaml", "json", "sops"].iter().any(|name| found == *name))
    };
    let without_extension =
        |path: &PathBuf| Some(path).filter(has_extension).map(|path| path.with_extension(""));
    std::iter::successors(Some(parts.take(2).collect()), without_extension).collect()
}
