//! Finds local work that switching versions would destroy: untracked files, changes to files marked
//! assume-unchanged or skip-worktree, and unpushed commits.

use super::Git;
use host::files::{FileKind, display_path};
use host::processes::environment::PrivateDirectory;
use host::{Command, Host};
use protocol::outcome::ModuleError;
use std::collections::HashSet;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

/// The maximum number of files or commits listed in a message.
const MAX_LISTED: usize = 10;

/// A path that differs between two versions, from `git diff-tree --raw`, with its mode and hash on
/// each side.
#[derive(Debug, PartialEq, Eq)]
struct DiffEntry {
    before: (String, String),
    after: (String, String),
    path: PathBuf,
}

const ABSENT_MODE: &str = "000000";
const SUBMODULE_MODE: &str = "160000";

/// Parses the output of `git diff-tree --raw -z`.
fn parse_diff_tree(raw: &[u8]) -> Vec<DiffEntry> {
    let mut parts = raw.split(|byte| *byte == 0);
    let mut found = Vec::new();
    while let (Some(header), Some(path)) = (parts.next(), parts.next()) {
        let header = String::from_utf8_lossy(header).into_owned();
        let fields: Vec<&str> = header.trim_start_matches(':').split(' ').collect();
        let [old_mode, new_mode, old_hash, new_hash, _] = fields[..] else { continue };
        let path = PathBuf::from(OsString::from_vec(path.to_vec()));
        found.push(DiffEntry {
            before: (old_mode.into(), old_hash.into()),
            after: (new_mode.into(), new_hash.into()),
            path,
        });
    }
    found
}

impl Git<'_> {
    /// Returns the unpushed commits that would no longer be on any branch, each with its subject.
    pub(super) fn lost_commits(
        &self,
        host: &mut Host,
        remote_refs: &[(String, String)],
        branch: Option<&str>,
    ) -> Result<Vec<String>, ModuleError> {
        let detached = !self.query(host, &["symbolic-ref", "--quiet", "HEAD"])?.success();
        let branch_ref = branch.map(|branch| format!("refs/heads/{branch}"));
        let mut tips: Vec<&str> = detached.then_some("HEAD").into_iter().collect();
        if let Some(branch_ref) = &branch_ref
            && self.query(host, &["show-ref", "--verify", "--quiet", branch_ref])?.success()
        {
            tips.push(branch_ref);
        }
        if tips.is_empty() {
            return Ok(Vec::new());
        }
        // Exclude the commits that the remote has now, and those that it had at the last fetch.
        let exclusions: String =
            remote_refs.iter().map(|(_, commit)| format!("^{commit}\n")).collect();
        let exclude_option = branch.map(|branch| format!("--exclude={branch}"));
        let max_count = format!("--max-count={}", MAX_LISTED + 1);
        let mut git_args = vec!["log", "--ignore-missing", "--stdin", "--format=%h %s", &max_count];
        git_args.extend(tips);
        git_args.push("--not");
        git_args.extend(exclude_option.as_deref());
        git_args.extend(["--branches", "--remotes", "--tags"]);
        let command =
            Command { stdin: Some(exclusions.into_bytes()), ..self.git_command(true, git_args) };
        let output = host.query(&command)?.require_success(&format!(
            "cannot determine which commits exist only in {}",
            self.display_path()
        ))?;
        Ok(truncate_list(output.stdout_text().lines().map(str::to_string).collect()))
    }

    /// Returns the files with untracked content that git would overwrite.
    pub(super) fn lost_files(
        &self,
        host: &mut Host,
        remote_refs: &[(String, String)],
        before: &str,
        after: &str,
    ) -> Result<Vec<String>, ModuleError> {
        let flags = self
            .query(host, &["ls-files", "-v", "-z"])?
            .require_success("cannot list the files of the checkout")?
            .stdout;
        // `H` marks a normal file; `S` and `h` mark files whose changes git ignores.
        let unchecked_files: HashSet<PathBuf> = flags
            .split(|byte| *byte == 0)
            .filter_map(|line| line.strip_prefix(b"S ").or_else(|| line.strip_prefix(b"h ")))
            .map(path_from_bytes)
            .collect();
        let untracked = self
            .query(host, &["ls-files", "--others", "--directory", "-z"])?
            .require_success("cannot list the files of the checkout")?;
        if untracked.stdout.is_empty() && unchecked_files.is_empty() {
            return Ok(Vec::new());
        }
        let differences = self.diff_versions(host, remote_refs, before, after)?;
        let tracked_paths: HashSet<&Path> = differences
            .iter()
            .filter(|difference| difference.before.0 != ABSENT_MODE)
            .map(|difference| difference.path.as_path())
            .collect();
        let (mut lost, mut checked_dirs) = (Vec::new(), HashSet::new());
        for difference in &differences {
            let is_tracked = difference.before.0 != ABSENT_MODE;
            if is_tracked
                && unchecked_files.contains(&difference.path)
                && self.has_content(host, &difference.path, &difference.before.1)? == Some(false)
            {
                lost.push(difference.path.clone());
            }
            if difference.after.0 == ABSENT_MODE || difference.after.0 == SUBMODULE_MODE {
                continue;
            }
            match self.find_blocking_path(host, &difference.path, &mut checked_dirs, &tracked_paths)
            {
                Some(blocking_path) => lost.push(blocking_path),
                None if is_tracked => {}
                None => {
                    let content_matches =
                        self.has_content(host, &difference.path, &difference.after.1)?;
                    lost.extend((content_matches == Some(false)).then(|| difference.path.clone()));
                }
            }
        }
        lost.sort();
        lost.dedup();
        Ok(truncate_list(lost.iter().map(|path| display_path(path)).collect()))
    }

    /// Returns an untracked path that blocks the next version's file `path`: a non-directory among
    /// its parents, or a file inside a directory at `path`. `tracked_paths` holds the tracked paths
    /// that change; `checked_dirs` caches parents already checked.
    fn find_blocking_path(
        &self,
        host: &mut Host,
        path: &Path,
        checked_dirs: &mut HashSet<PathBuf>,
        tracked_paths: &HashSet<&Path>,
    ) -> Option<PathBuf> {
        let ancestors: Vec<&Path> =
            path.ancestors().skip(1).filter(|ancestor| !ancestor.as_os_str().is_empty()).collect();
        for ancestor in ancestors.into_iter().rev() {
            if checked_dirs.contains(ancestor) {
                continue;
            }
            match host.files().stat(&self.dest.join(ancestor)).ok().flatten()?.kind {
                FileKind::Directory => drop(checked_dirs.insert(ancestor.to_path_buf())),
                _ => return (!tracked_paths.contains(ancestor)).then(|| ancestor.to_path_buf()),
            }
        }
        let existing = host.files().stat(&self.dest.join(path)).ok().flatten()?;
        if existing.kind == FileKind::Directory {
            self.first_untracked_in(host, path, tracked_paths)
        } else {
            None
        }
    }

    /// Returns the first file under `dir`, recursively, that is not in `tracked_paths`.
    fn first_untracked_in(
        &self,
        host: &mut Host,
        dir: &Path,
        tracked_paths: &HashSet<&Path>,
    ) -> Option<PathBuf> {
        for name in host.files().entry_names(&self.dest.join(dir)).ok().flatten()? {
            let path = dir.join(name);
            let is_dir = host
                .files()
                .stat(&self.dest.join(&path))
                .ok()
                .flatten()
                .is_some_and(|stat| stat.kind == FileKind::Directory);
            let found = if is_dir {
                self.first_untracked_in(host, &path, tracked_paths)
            } else {
                (!tracked_paths.contains(path.as_path())).then_some(path)
            };
            if found.is_some() {
                return found;
            }
        }
        None
    }

    /// Returns whether a file in the checkout has the content with this hash, or `None` if the file
    /// does not exist.
    fn has_content(
        &self,
        host: &mut Host,
        path: &Path,
        hash: &str,
    ) -> Result<Option<bool>, ModuleError> {
        match host.files().stat(&self.dest.join(path)).ok().flatten().map(|stat| stat.kind) {
            None => Ok(None),
            Some(FileKind::File) => {
                let Some(name) = path.to_str() else { return Ok(Some(false)) };
                let output =
                    self.query(host, &["hash-object", &format!("--path={name}"), "--", name])?;
                Ok(Some(output.success_text().as_deref() == Some(hash)))
            }
            Some(_) => Ok(Some(false)),
        }
    }

    /// Returns the differences between two versions. If the checkout lacks `after`, it is fetched
    /// without blobs into a temporary repository.
    fn diff_versions(
        &self,
        host: &mut Host,
        remote_refs: &[(String, String)],
        before: &str,
        after: &str,
    ) -> Result<Vec<DiffEntry>, ModuleError> {
        let error_context = format!(
            "cannot determine which files in {} also exist in version {after}",
            self.display_path()
        );
        let diff_args = ["diff-tree", "-r", "--raw", "--no-renames", "-z", before, after];
        if self.query(host, &["cat-file", "-e", &format!("{after}^{{commit}}")])?.success() {
            return Ok(parse_diff_tree(
                &self.query(host, &diff_args)?.require_success(&error_context)?.stdout,
            ));
        }
        let objects = self
            .query(host, &["rev-parse", "--git-path", "objects"])?
            .require_success(&error_context)?
            .stdout_text();
        let objects = self.dest.join(objects.trim()).display().to_string();
        let dir = PrivateDirectory::new()?;
        let scratch_git = |git_args: &[&str]| {
            let mut command = self.git_command(false, git_args.iter().copied());
            command.environment.push(("GIT_ALTERNATE_OBJECT_DIRECTORIES".into(), objects.clone()));
            Command { cwd: Some(dir.path().to_path_buf()), ..command }
        };
        host.query(&scratch_git(&["init", "--quiet", "--bare", "."]))?
            .require_success(&error_context)?;
        let url = self.repo_url.url.as_str();
        let name =
            remote_refs.iter().find(|(name, commit)| commit == after && name.starts_with("refs/"));
        let name = name.map_or(after, |(name, _)| name.trim_end_matches("^{}"));
        let fetch_output = host.query(&scratch_git(&[
            "fetch",
            "--quiet",
            "--depth=1",
            "--filter=blob:none",
            "--no-tags",
            url,
            name,
        ]))?;
        if !fetch_output.success() {
            // A server may refuse to send single commits, and cannot resolve abbreviated hashes.
            host.query(&scratch_git(&["fetch", "--quiet", "--force", url, "+refs/*:refs/*"]))?
                .require_success(&error_context)?;
        }
        Ok(parse_diff_tree(
            &host.query(&scratch_git(&diff_args))?.require_success(&error_context)?.stdout,
        ))
    }
}

/// Converts bytes from git's output into a path.
fn path_from_bytes(bytes: &[u8]) -> PathBuf {
    PathBuf::from(OsStr::from_bytes(bytes))
}

/// Truncates a list to `MAX_LISTED` items, followed by `…` if it was longer.
pub(super) fn truncate_list(mut items: Vec<String>) -> Vec<String> {
    if items.len() > MAX_LISTED {
        items.truncate(MAX_LISTED);
        items.push("…".to_string());
    }
    items
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn differences_between_versions() {
        let (one, none) = ("1".repeat(40), "0".repeat(40));
        let raw = [
            format!(":000000 100644 {none} {one} A").as_bytes(),
            b"caf\xe9 x",
            format!(":100644 000000 {one} {none} D").as_bytes(),
            b"b",
            b"",
        ]
        .join(&0);
        let found = parse_diff_tree(&raw);
        assert_eq!(
            (found.len(), found[0].path.as_os_str().as_bytes(), found[0].after.1 == one),
            (2, b"caf\xe9 x".as_slice(), true)
        );
        assert_eq!(
            (found[1].after.0.as_str(), found[1].before.0.as_str()),
            (ABSENT_MODE, "100644")
        );
    }
}
