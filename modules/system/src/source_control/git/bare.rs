//! Updates bare repositories, so that all branches and tags match the remote. HEAD keeps pointing
//! to the same branch.

use super::Git;
use host::{Command, Host};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

/// The maximum number of commits listed in a message.
const MAX_LISTED: usize = 10;

impl Git<'_> {
    /// Lists the local refs that start with one of `prefixes`, as (ref name, object hash).
    fn local_refs(
        &self,
        host: &mut Host,
        prefixes: &[&str],
    ) -> Result<Vec<(String, String)>, ModuleError> {
        let git_args = ["for-each-ref", "--format=%(objectname) %(refname)"]
            .iter()
            .chain(prefixes)
            .copied()
            .collect::<Vec<_>>();
        let output = self
            .query(host, &git_args)?
            .require_success(&format!("cannot list the branches of {}", self.display_path()))?
            .stdout_text();
        Ok(output
            .lines()
            .filter_map(|line| line.split_once(' '))
            .map(|(commit, name)| (name.to_owned(), commit.to_owned()))
            .collect())
    }

    /// Fetches the remote's branches and tags into an existing bare repository whose HEAD is
    /// `before`. Refuses to lose commits unless `force` is set.
    pub(super) fn update_bare(
        &self,
        host: &mut Host,
        before: Option<String>,
    ) -> Result<Outcome, ModuleError> {
        let (url_changed, url) = self.remote_url_change(host)?;
        let remote_refs = self.list_remote_refs(host, true)?;
        // An unknown version is an error, even though all refs are fetched.
        self.resolve_version_with_checkout(host, &remote_refs)?;
        let existing_refs = self.local_refs(host, &["refs/heads", "refs/tags"])?;
        let is_ref = |name: &str| {
            name.starts_with("refs/heads/")
                || name.starts_with("refs/tags/") && !name.ends_with("^{}")
        };
        let changed_refs: Vec<&(String, String)> = remote_refs
            .iter()
            .filter(|pair| is_ref(&pair.0) && !existing_refs.contains(pair))
            .collect();
        let head_ref = self.query(host, &["symbolic-ref", "--quiet", "HEAD"])?.success_text();
        let after = remote_refs
            .iter()
            .find(|(name, _)| Some(name) == head_ref.as_ref())
            .map(|(_, commit)| commit.clone())
            .or(before.clone());
        if changed_refs.is_empty() && !url_changed {
            self.verify_signature(host, false)?;
            self.write_archive(host, after.as_deref().unwrap_or("HEAD"), false)?;
            return Ok(self.outcome(before.clone(), before).with("remote_url_changed", false));
        }
        let lost = self.lost_bare_commits(host, &remote_refs, &existing_refs, &changed_refs)?;
        let mut change = self.add_url_change(
            Change::new(Action::Update, Kind::Repository, self.display_path()),
            url_changed,
            url.as_deref(),
        );
        for (name, commit) in &changed_refs {
            let local_commit = existing_refs
                .iter()
                .find(|(local_name, _)| local_name == name)
                .map(|(_, commit)| commit.as_str());
            change = change.field(
                name.trim_start_matches("refs/heads/").trim_start_matches("refs/"),
                local_commit,
                commit.as_str(),
            );
        }
        if !lost.is_empty() {
            change = change.field("commits no server has", lost.join("\n"), Value::Null);
        }
        let mut commands = Vec::new();
        if url_changed {
            commands.extend(self.set_remote_commands(if url.is_some() {
                "set-url"
            } else {
                "add"
            }));
        }
        let mut refspecs = vec!["+refs/heads/*:refs/heads/*", "+refs/tags/*:refs/tags/*"];
        refspecs.extend(self.args.refspec.as_deref());
        commands.push(self.fetch_command(&refspecs));
        // Record the remote's current commits, so that they do not count as unpushed if the remote
        // later drops them.
        commands.push(self.fetch_command(&[&self.tracking_refspec()]));
        host.apply_with_commands(change, &commands)?;
        self.verify_signature(host, true)?;
        self.write_archive(host, after.as_deref().unwrap_or("HEAD"), true)?;
        let local_commit = if host.is_live() {
            self.query(host, &["rev-parse", "HEAD"])?.success_text().or(after)
        } else {
            after
        };
        Ok(self.outcome(before, local_commit).with("remote_url_changed", url_changed))
    }

    /// Returns the refspec that fetches all branches into remote-tracking refs.
    fn tracking_refspec(&self) -> String {
        format!("+refs/heads/*:refs/remotes/{}/*", self.args.remote)
    }

    /// Builds a forced `git fetch` of these refspecs from the repository's URL.
    fn fetch_command(&self, refspecs: &[&str]) -> Command {
        let depth = self.args.depth.map(|depth| format!("--depth={depth}"));
        let git_args = ["fetch", "--force"]
            .into_iter()
            .chain(depth.as_deref())
            .chain([self.repo_url.url.as_str()]);
        self.git_command(true, git_args.chain(refspecs.iter().copied()))
    }

    /// Returns the commits that exist only in this repository and would no longer be on any branch,
    /// each with its subject.
    ///
    /// # Errors
    /// Fails with a list of those commits, unless `force` is set.
    fn lost_bare_commits(
        &self,
        host: &mut Host,
        remote_refs: &[(String, String)],
        existing_refs: &[(String, String)],
        changed_refs: &[&(String, String)],
    ) -> Result<Vec<String>, ModuleError> {
        let replaced = existing_refs.iter().filter(|(name, _)| {
            name.starts_with("refs/heads/") && changed_refs.iter().any(|(other, _)| other == name)
        });
        let replaced: Vec<&str> = replaced.map(|(_, commit)| commit.as_str()).collect();
        let tracking_refs =
            self.local_refs(host, &[&format!("refs/remotes/{}", self.args.remote)])?;
        if replaced.is_empty()
            || replaced.iter().all(|commit| {
                tracking_refs.iter().any(|(_, tracked_commit)| tracked_commit == commit)
            })
        {
            return Ok(Vec::new());
        }
        // Checking whether the remote contains them needs its commits, which a plan does not fetch.
        if !host.is_live() && remote_refs.iter().any(|(_, commit)| !self.has_commit(host, commit)) {
            return Ok(Vec::new());
        }
        host.run_unrecorded(&[self.fetch_command(&[&self.tracking_refspec()])])?;
        let exclusions: String = remote_refs
            .iter()
            .chain(&tracking_refs)
            .map(|(_, commit)| format!("^{commit}\n"))
            .collect();
        let max_count = format!("--max-count={}", MAX_LISTED + 1);
        let git_args = ["log", "--ignore-missing", "--stdin", "--format=%h %s", &max_count]
            .into_iter()
            .chain(replaced);
        let command =
            Command { stdin: Some(exclusions.into_bytes()), ..self.git_command(true, git_args) };
        let output = host.query(&command)?.require_success(&format!(
            "cannot determine which commits exist only in {}",
            self.display_path()
        ))?;
        let lost = super::unpushed::truncate_list(
            output.stdout_text().lines().map(str::to_string).collect(),
        );
        if !self.args.force && !lost.is_empty() {
            let message = format!(
                "{} has unpushed commits that would be lost: {}",
                self.display_path(),
                lost.join(", ")
            );
            return Err(Failure::new(message)
                .hint("push them; `force: true` discards them")
                .into());
        }
        Ok(lost)
    }

    /// Returns true if the local repository has this object.
    fn has_commit(&self, host: &mut Host, commit: &str) -> bool {
        self.query(host, &["cat-file", "-e", commit]).is_ok_and(|output| output.success())
    }
}
