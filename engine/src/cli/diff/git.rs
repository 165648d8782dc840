//! Reads revisions with git's plumbing commands, which run no hooks and no filters.

use super::tree::RevisionTree;
use std::collections::HashMap;
use std::ffi::OsStr;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

const EXECUTABLE_MODE: &str = "100755";
const LINK_MODE: &str = "120000";
const SUBMODULE_MODE: &str = "160000";

/// How the stored content of a file starts if a filter provides the real one.
const LFS_PREFIX: &[u8] = b"version https://git-lfs";
pub(super) const GIT_CRYPT_PREFIX: &[u8] = b"\0GITCRYPT\0";

/// A git work tree.
pub(super) struct Repository {
    pub(super) root: PathBuf,
}

/// A file of a commit or of the index.
struct Entry {
    mode: String,
    object: String,
    path: PathBuf,
}

impl Repository {
    /// Returns the repository that contains a directory.
    pub(super) fn discover(directory: &Path) -> Option<Repository> {
        let root = directory.ancestors().find(|ancestor| ancestor.join(".git").exists())?;
        Some(Repository { root: root.to_owned() })
    }

    fn git(&self) -> Command {
        let mut git = Command::new("git");
        // A partial clone would otherwise fetch the objects that it lacks.
        git.current_dir(&self.root).env("GIT_NO_LAZY_FETCH", "1").stdin(Stdio::null());
        git.args([
            "--no-optional-locks",
            "-c",
            "core.fsmonitor=false",
            "-c",
            "protocol.allow=never",
        ]);
        git
    }

    fn run_git(&self, arguments: &[&str]) -> io::Result<Vec<u8>> {
        let output = self.git().args(arguments).output();
        let output =
            output.map_err(|error| io::Error::other(format!("cannot run git: {error}")))?;
        if output.status.success() {
            Ok(output.stdout)
        } else {
            Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
        }
    }

    /// Returns the ID of the commit that a revision names.
    pub(super) fn resolve(&self, revision: &str) -> io::Result<String> {
        let commit = format!("{revision}^{{commit}}");
        let id = self.run_git(&["rev-parse", "--verify", "--end-of-options", &commit])?;
        Ok(String::from_utf8_lossy(&id).trim().to_owned())
    }

    /// Returns the short name of the branch that a reference leads to, if it exists.
    pub(super) fn branch_name(&self, reference: &str) -> Option<String> {
        let name = self.run_git(&["rev-parse", "--verify", "--abbrev-ref", reference]).ok()?;
        Some(String::from_utf8_lossy(&name).trim().to_owned()).filter(|name| !name.is_empty())
    }

    /// Returns the ID of the newest common ancestor of `HEAD` and a commit.
    pub(super) fn merge_base(&self, commit: &str) -> io::Result<String> {
        let id = self.run_git(&["merge-base", "HEAD", commit])?;
        Ok(String::from_utf8_lossy(&id).trim().to_owned())
    }

    /// Returns true if `HEAD` has a parent, even one that a shallow clone lacks.
    pub(super) fn has_parent(&self) -> io::Result<bool> {
        let commit = self.run_git(&["cat-file", "commit", "HEAD"])?;
        Ok(commit
            .split(|byte| *byte == b'\n')
            .nth(1)
            .is_some_and(|line| line.starts_with(b"parent ")))
    }

    /// Runs a git command that lists files, and parses its output. `object_column` is the index of
    /// the column with the object ID.
    fn entries(&self, arguments: &[&str], object_column: usize) -> io::Result<Vec<Entry>> {
        let parse = |line: &[u8]| {
            let tab = line.iter().position(|byte| *byte == b'\t')?;
            let columns: Vec<&str> = std::str::from_utf8(&line[..tab]).ok()?.split(' ').collect();
            Some(Entry {
                mode: (*columns.first()?).to_owned(),
                object: (*columns.get(object_column)?).to_owned(),
                path: OsStr::from_bytes(&line[tab + 1..]).into(),
            })
        };
        Ok(self.run_git(arguments)?.split(|byte| *byte == 0).filter_map(parse).collect())
    }

    fn index_entries(&self) -> io::Result<Vec<Entry>> {
        let mut entries = self.entries(&["ls-files", "--stage", "-z"], 1)?;
        // A file with a merge conflict is listed once for each side.
        entries.dedup_by(|entry, other| entry.path == other.path);
        Ok(entries)
    }

    /// Returns the untracked files, with a directory in place of its content if it has no tracked ones.
    pub(super) fn untracked(&self, includes_ignored: bool) -> io::Result<Vec<PathBuf>> {
        let mut arguments =
            vec!["ls-files", "--others", "--directory", "--no-empty-directory", "-z"];
        arguments.extend((!includes_ignored).then_some("--exclude-standard"));
        let output = self.run_git(&arguments)?;
        let paths = output.split(|byte| *byte == 0).filter(|path| !path.is_empty());
        Ok(paths.map(|path| Path::new(OsStr::from_bytes(path)).components().collect()).collect())
    }

    fn submodule(&self, path: &Path) -> Option<Repository> {
        let root = self.root.join(path);
        root.join(".git").exists().then_some(Repository { root })
    }

    /// Copies the tracked files of the work tree to `prefix` in `tree`.
    pub(super) fn export_work_tree(
        &self,
        prefix: &Path,
        tree: &mut RevisionTree,
    ) -> io::Result<()> {
        let mut objects = ObjectReader::start(self)?;
        for Entry { mode, object, path } in self.index_entries()? {
            let (source, target) = (self.root.join(&path), prefix.join(&path));
            // A file that has been deleted is not part of the revision.
            let Ok(metadata) = source.symlink_metadata() else { continue };
            if mode == SUBMODULE_MODE {
                match self.submodule(&path) {
                    Some(submodule) => submodule.export_work_tree(&target, tree)?,
                    None => tree.add_missing_submodule(&target, &object),
                }
            } else if metadata.is_symlink() {
                tree.add_link(&target, source.read_link()?);
            } else if metadata.is_file() {
                let is_executable = metadata.permissions().mode() & 0o100 != 0;
                let mut content = std::fs::read(source)?;
                let mut id = object_id(&content)?;
                // In an unlocked checkout, the file holds secrets that no report may show.
                if id != object
                    && !content.starts_with(GIT_CRYPT_PREFIX)
                    && let Ok(staged) = objects.read(&object, &path)
                    && staged.starts_with(GIT_CRYPT_PREFIX)
                {
                    content = staged;
                    content.extend(self.is_touched(&path, &metadata)?.then_some(0));
                    id = object_id(&content)?;
                }
                tree.add_file(&target, &content, &id, is_executable)?;
            }
        }
        objects.finish()
    }

    /// Returns true if a file has been written since it was staged. `git status` would run its filter.
    fn is_touched(&self, path: &Path, metadata: &std::fs::Metadata) -> io::Result<bool> {
        let entry = self.run_git(&[
            "--literal-pathspecs",
            "ls-files",
            "--debug",
            "--",
            &path.to_string_lossy(),
        ])?;
        let time = format!("mtime: {}:{}", metadata.mtime(), metadata.mtime_nsec());
        Ok(!String::from_utf8_lossy(&entry).lines().any(|line| line.trim() == time))
    }

    /// Writes the files of a commit to `prefix` in `tree`. Those that `head` has too are shared.
    pub(super) fn export_commit(
        &self,
        commit: &str,
        prefix: &Path,
        head: &RevisionTree,
        tree: &mut RevisionTree,
    ) -> io::Result<()> {
        let entries = self.entries(&["ls-tree", "-r", "-z", "--full-tree", commit], 2)?;
        let staged: HashMap<PathBuf, String> =
            self.index_entries()?.into_iter().map(|entry| (entry.path, entry.object)).collect();
        let mut objects = ObjectReader::start(self)?;
        for Entry { mode, object, path } in entries {
            let target = prefix.join(&path);
            if mode == SUBMODULE_MODE {
                self.export_submodule(&path, &object, &target, head, tree)?;
                continue;
            }
            if mode != LINK_MODE
                && tree.share_file(head, &target, &object, mode == EXECUTABLE_MODE)?
            {
                continue;
            }
            let mut content = objects.read(&object, &path)?;
            if mode == LINK_MODE {
                tree.add_link(&target, OsStr::from_bytes(&content).into());
                continue;
            }
            if staged.get(&path) == Some(&object) {
                content = as_checked_out(content, &self.root.join(&path));
            }
            tree.add_file(&target, &content, &object_id(&content)?, mode == EXECUTABLE_MODE)?;
        }
        objects.finish()
    }

    /// Writes a submodule's files at `commit` to `target` in `tree`. If the clone lacks that
    /// commit, records the submodule as missing and copies its work tree, if it has one.
    fn export_submodule(
        &self,
        path: &Path,
        commit: &str,
        target: &Path,
        head: &RevisionTree,
        tree: &mut RevisionTree,
    ) -> io::Result<()> {
        match self.submodule(path) {
            Some(submodule) if submodule.resolve(commit).is_ok() => {
                submodule.export_commit(commit, target, head, tree)
            }
            other => {
                tree.add_missing_submodule(target, commit);
                other.map_or(Ok(()), |submodule| submodule.export_work_tree(target, tree))
            }
        }
    }
}

/// Returns the ID that git gives a file's content, unless the repository uses SHA-256.
fn object_id(content: &[u8]) -> io::Result<String> {
    let header = format!("blob {}\0", content.len());
    Ok(formats::digest::compute(header.as_bytes().chain(content), &["sha1"])?.concat())
}

/// A running `git cat-file --batch`.
struct ObjectReader {
    child: Child,
    requests: ChildStdin,
    responses: BufReader<ChildStdout>,
}

impl ObjectReader {
    fn start(repository: &Repository) -> io::Result<ObjectReader> {
        let mut git = repository.git();
        let mut child = git
            .args(["cat-file", "--batch"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (requests, responses) = pipes.ok_or_else(|| io::Error::other("git has no pipes"))?;
        Ok(ObjectReader { child, requests, responses: BufReader::new(responses) })
    }

    fn read(&mut self, object: &str, path: &Path) -> io::Result<Vec<u8>> {
        self.requests.write_all(format!("{object}\n").as_bytes())?;
        read_object(&mut self.responses, path)
    }

    fn finish(mut self) -> io::Result<()> {
        drop(self.requests);
        self.child.wait().map(drop)
    }
}

/// Reads one response of `git cat-file --batch`: `ID TYPE SIZE`, the content, and a newline.
fn read_object(responses: &mut impl BufRead, path: &Path) -> io::Result<Vec<u8>> {
    let mut header = String::new();
    responses.read_line(&mut header)?;
    let size: usize =
        header.split_whitespace().nth(2).and_then(|size| size.parse().ok()).ok_or_else(|| {
            io::Error::other(format!(
                "the clone lacks the content of {}; clone without `--filter`",
                path.display()
            ))
        })?;
    let mut content = vec![0; size + 1];
    Read::read_exact(responses, &mut content)?;
    content.truncate(size);
    Ok(content)
}

/// Returns the work tree's copy of a file if it differs from `blob` only because of Git LFS or
/// converted line endings. Otherwise returns `blob`.
fn as_checked_out(blob: Vec<u8>, path: &Path) -> Vec<u8> {
    let may_differ = |found: std::fs::Metadata| found.is_file() && found.len() != blob.len() as u64;
    if !path.symlink_metadata().is_ok_and(may_differ) {
        return blob;
    }
    let Ok(work_tree_content) = std::fs::read(path) else { return blob };
    let is_filtered = blob.starts_with(LFS_PREFIX);
    if is_filtered || work_tree_content.iter().filter(|byte| **byte != b'\r').eq(&blob) {
        work_tree_content
    } else {
        blob
    }
}
