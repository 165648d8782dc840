//! The files into which secrets were written. Their content is redacted wherever a later task shows
//! or returns it.

use crate::records::ledger::{job_records, storage};
use crate::services::systemd::Unit;
use crate::{Host, normalize_path};
use protocol::ledger::Resource;
use protocol::value::{Map, Value};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

/// A shorter line of output could occur in a file by chance.
const MIN_LINE_BYTES: usize = 8;
const MAX_COMPARED_FILE_BYTES: u64 = 1 << 20;

/// The files that contain secrets.
#[derive(Default)]
pub(crate) struct SecretFiles {
    /// Their normalised paths. The recorded ones are loaded on first use.
    pub(crate) paths: Option<HashSet<String>>,
    /// True if a job has finished since `paths` was loaded.
    pub(crate) is_outdated: bool,
    /// True if the ledger could not be read, so that all files are treated as secret.
    pub(crate) treats_all_as_secret: bool,
    /// The resolved paths that tasks with `diff: false` have written. Loaded together with `paths`.
    pub(crate) hidden_diffs: HashSet<String>,
}

impl SecretFiles {
    fn is_empty(&self) -> bool {
        self.paths.as_ref().is_none_or(HashSet::is_empty)
    }

    fn contains(&self, path: &Path) -> bool {
        self.paths.as_ref().is_some_and(|paths| paths.contains(&normalize_path(path)))
    }

    fn insert(&mut self, path: &Path) {
        self.paths.get_or_insert_default().insert(normalize_path(path));
    }
}

/// Returns the file of which `backup: true` made the copy `NAME.NUMBER.DATE@TIME~`.
pub(crate) fn original_of_backup(path: &Path) -> Option<PathBuf> {
    let mut parts = path.to_str()?.strip_suffix('~')?.rsplitn(3, '.');
    let (time, process, original) = (parts.next()?, parts.next()?, parts.next()?);
    let is_time =
        time.contains('@') && time.chars().all(|c| c.is_ascii_digit() || "-@:".contains(c));
    (is_time && process.parse::<u32>().is_ok()).then(|| original.into())
}

impl Host {
    fn load_secret_files(&mut self) {
        if self.secret_files.paths.is_some() && !self.secret_files.is_outdated {
            return;
        }
        // Jobs are read first, because their files are deleted once the ledger has them.
        let recorded =
            job_records::concealed_files().and_then(|jobs| Ok((jobs, storage::read_folded()?)));
        let SecretFiles { paths, is_outdated, treats_all_as_secret, hidden_diffs } =
            &mut self.secret_files;
        let paths = paths.get_or_insert_default();
        *is_outdated = false;
        match recorded {
            Ok((jobs, ledger)) => {
                paths.extend(ledger.secret_files());
                paths.extend(jobs.secret.iter().map(|path| normalize_path(path)));
                hidden_diffs.extend(ledger.files_with_hidden_diffs());
                hidden_diffs.extend(jobs.with_hidden_diffs.iter().map(|path| normalize_path(path)));
            }
            Err(why) => {
                *treats_all_as_secret = true;
                self.warn(format!("file contents are hidden because they may be secret: {why}"));
            }
        }
    }

    /// Makes the next check read the records again.
    pub(crate) fn invalidate_secret_files(&mut self) {
        self.secret_files.is_outdated = true;
    }

    /// Returns true if a task with `diff: false` has written a file, in this run or a recorded one.
    pub(crate) fn has_hidden_diff(&mut self, resolved: &Path) -> bool {
        self.load_secret_files();
        let paths = &self.secret_files.hidden_diffs;
        !paths.is_empty() && paths.contains(&normalize_path(resolved))
    }

    /// Keeps what a task with `diff: false` writes, or what a task copies from a private file, out
    /// of the diffs of later tasks.
    pub(crate) fn remember_hidden_diff(&mut self, resolved: &Path) {
        if self.hides_diff() || self.copies_private_text() {
            self.secret_files.hidden_diffs.insert(normalize_path(resolved));
        }
    }

    /// Returns true if this run or a recorded one has written a secret into a file, or into the
    /// file of which it is a backup.
    pub fn holds_secret(&mut self, path: &Path) -> bool {
        self.load_secret_files();
        if self.secret_files.treats_all_as_secret || self.secret_files.is_empty() {
            return self.secret_files.treats_all_as_secret;
        }
        let resolved = self.files().resolve_symlinks(path).ok();
        let original = resolved.as_deref().and_then(original_of_backup);
        [path]
            .into_iter()
            .chain(resolved.as_deref())
            .chain(original.as_deref())
            .any(|path| self.secret_files.contains(path))
    }

    /// Marks a file as holding a secret, so that its content is redacted from now on.
    pub(crate) fn mark_as_secret(&mut self, path: &Path) {
        self.holds_secret(path);
        let resolved = self.files().resolve_symlinks(path).ok();
        for path in [path].into_iter().chain(resolved.as_deref()) {
            self.secret_files.insert(path);
        }
        let resource = Resource {
            kind: "file".into(),
            name: normalize_path(path),
            absent: false,
            made: false,
            whole: false,
            mark: None,
            secret: true,
        };
        self.add_managed_resource(resource);
    }

    /// Treats what the current module run writes as secret, if it copies from a file that holds a
    /// secret. The content of a private file is kept out of reports.
    pub fn inherit_secrecy(&mut self, source: &Path) {
        self.record_copy_source(source);
        self.writes_secret |= self.holds_secret(source);
        self.inherit_privacy(source);
    }

    /// Returns the files with secrets that a command line names by their absolute paths.
    fn secret_files_named_in(&mut self, line: &str) -> Vec<PathBuf> {
        let words = line
            .split(|c: char| c.is_whitespace() || "'\"<>|;&()[],=".contains(c))
            .filter(|word| word.starts_with(['/', '~']));
        let mut paths: Vec<PathBuf> = words.map(|word| self.expand_home(word)).collect();
        paths.retain(|path| {
            std::fs::metadata(path)
                .is_ok_and(|stat| stat.is_file() && stat.len() <= MAX_COMPARED_FILE_BYTES)
                && self.holds_secret(path)
        });
        paths
    }

    /// Stops the live output of the current request if its command line names a secret file. Whether
    /// the output repeats that file is known only when it is complete.
    pub fn guard_live_output(&mut self, line: &Value) {
        let children = self.programs.children.clone();
        if children.reports_output() && !self.secret_files_named_in(&line.to_string()).is_empty() {
            children.report_output(None, drop);
        }
    }

    /// Marks each stream of a command's output as secret if it repeats content of a secret file that
    /// the command line names.
    pub fn redact_output(&mut self, returns: &mut Map) {
        let text = |name: &str| returns.get(name).map(Value::to_string).unwrap_or_default();
        let (line, streams) = (text("cmd"), ["stdout", "stderr"].map(|name| (name, text(name))));
        if streams.iter().all(|(_, output)| output.is_empty()) {
            return;
        }
        for path in self.secret_files_named_in(&line) {
            // A file that this process cannot read was not read by its command either.
            let Ok(content) = std::fs::read(&path) else { continue };
            let content = String::from_utf8_lossy(&content);
            let is_repeated =
                |line: &str| line.trim().len() >= MIN_LINE_BYTES && content.contains(line.trim());
            for (stream, output) in &streams {
                if !content.trim().is_empty() && output.contains(content.trim())
                    || output.lines().any(is_repeated)
                {
                    for name in [(*stream).to_owned(), format!("{stream}_lines")] {
                        if let Some(value) = returns.get_mut(name.as_str()) {
                            *value = std::mem::take(value).into_secret();
                        }
                    }
                }
            }
        }
    }

    /// Returns a unit's properties. If one of its files holds a secret, so may its environment and
    /// command lines, and systemd may still have those of the previous file.
    pub fn unit_status(&mut self, unit: &Unit) -> Value {
        // A plan predicts only a few properties, and the others must not count as undefined.
        let is_whole = ["Id", "ActiveState"].iter().all(|name| unit.properties.contains_key(*name));
        if !is_whole && !self.is_live() && !self.is_check_only() {
            return Value::unknown("status");
        }
        let files = [unit.property("FragmentPath"), unit.property("DropInPaths")].join(" ");
        let has_secret = files.split_whitespace().any(|path| self.holds_secret(Path::new(path)));
        Value::map(unit.properties.iter().map(|(name, text)| {
            let is_free_text = name == "Environment"
                || name.starts_with("SetCredential")
                || name.starts_with("Exec") && !name.starts_with("ExecMain");
            let value = Value::str(text);
            (name, if has_secret && is_free_text { value.into_secret() } else { value })
        }))
    }
}
