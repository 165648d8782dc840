//! Resolves a version to a commit, using the remote and the local checkout.

use super::Git;
use host::Host;
use protocol::outcome::{Failure, ModuleError};

impl Git<'_> {
    /// Runs `git ls-remote` and returns the remote's refs as (ref name, object hash). It runs in
    /// the checkout if `in_repository` is true.
    pub(super) fn list_remote_refs(
        &self,
        host: &mut Host,
        in_repository: bool,
    ) -> Result<Vec<(String, String)>, ModuleError> {
        let output = host.query(
            &self.git_command(in_repository, ["ls-remote", "--", self.repo_url.url.as_str()]),
        )?;
        let output = match self
            .require_trusted_owner(output)?
            .require_success(&format!("cannot query the repository {}", self.repo_url.url))
        {
            // An earlier task may still provide the key, the host name or the repository itself.
            Err(ModuleError::Failed(failure)) => return Err(host.defer_failure(*failure)),
            other => other?,
        };
        let parse_line = |line: &str| {
            line.split_once('\t').map(|(commit, name)| (name.to_string(), commit.to_string()))
        };
        Ok(output.stdout_text().lines().filter_map(parse_line).collect())
    }

    /// Resolves `version` against `remote_refs`. Returns the commit, and whether the
    /// version is a branch or HEAD; a hash is returned as given.
    pub(super) fn resolve_version(
        &self,
        remote_refs: &[(String, String)],
    ) -> Result<(String, bool), ModuleError> {
        let version = self.args.version.as_str();
        let commit_for_ref = |name: String| {
            remote_refs
                .iter()
                .find(|(ref_name, _)| *ref_name == name)
                .map(|(_, commit)| commit.clone())
        };
        if version == "HEAD" {
            return commit_for_ref("HEAD".into())
                .map(|commit| (commit, true))
                .ok_or_else(|| self.unknown_version_error());
        }
        if let Some(commit) = commit_for_ref(format!("refs/heads/{version}")) {
            return Ok((commit, true));
        }
        // A local name from `refspec` has a different name on the remote.
        let refspec_match = self
            .args
            .refspec
            .iter()
            .filter_map(|spec| spec.split_once(':'))
            .find(|(_, local_ref)| *local_ref == version);
        if let Some((source_ref, _)) = refspec_match {
            let source_ref = source_ref.trim_start_matches('+');
            let commit = commit_for_ref(source_ref.to_string())
                .or_else(|| commit_for_ref(format!("refs/heads/{source_ref}")))
                .or_else(|| commit_for_ref(format!("refs/tags/{source_ref}")));
            return commit
                .map(|commit| (commit, false))
                .ok_or_else(|| self.unknown_version_error());
        }
        // An annotated tag's commit is listed under `NAME^{}`.
        let commit =
            |name: String| commit_for_ref(format!("{name}^{{}}")).or_else(|| commit_for_ref(name));
        let tracked = version
            .strip_prefix(&format!("{}/", self.args.remote))
            .map(|branch| format!("refs/heads/{branch}"));
        let candidate_refs =
            [format!("refs/tags/{version}"), version.to_string(), format!("refs/{version}")]
                .into_iter()
                .chain(tracked);
        let tag = candidate_refs.into_iter().find_map(commit);
        // Git accepts abbreviated hashes of at least four digits.
        let is_commit = version.len() >= 4 && version.chars().all(|c| c.is_ascii_hexdigit());
        tag.or_else(|| is_commit.then(|| version.to_string()))
            .map(|commit| (commit, false))
            .ok_or_else(|| self.unknown_version_error())
    }

    /// Resolves `version` like `resolve_version`, then falls back on the checkout for abbreviated
    /// hashes and local-only names.
    pub(super) fn resolve_version_with_checkout(
        &self,
        host: &mut Host,
        remote_refs: &[(String, String)],
    ) -> Result<(String, bool), ModuleError> {
        let resolved = self.resolve_version(remote_refs);
        let version = self.args.version.as_str();
        let is_advertised = resolved.as_ref().is_ok_and(|(commit, _)| {
            remote_refs.iter().any(|(_, remote_commit)| remote_commit == commit)
        });
        if is_advertised || version.starts_with('-') {
            return resolved;
        }
        let local_commit = self
            .query(host, &["rev-parse", "--verify", "--quiet", &format!("{version}^{{commit}}")])?
            .success_text();
        local_commit.map_or(resolved, |commit| Ok((commit, false)))
    }

    fn unknown_version_error(&self) -> ModuleError {
        let version = &self.args.version;
        Failure::new(format!(
            "the repository {} has no branch, tag or commit `{version}`",
            self.repo_url.url
        ))
        .with("msg", format!("Could not determine remote revision for {version}"))
        .into()
    }

    /// Infers the remote's default branch from the branches at the same commit as HEAD.
    fn default_branch(remote_refs: &[(String, String)]) -> Option<String> {
        let head = &remote_refs.iter().find(|(name, _)| name == "HEAD")?.1;
        let heads = remote_refs
            .iter()
            .filter(|(_, commit)| commit == head)
            .filter_map(|(name, _)| name.strip_prefix("refs/heads/"));
        let heads: Vec<&str> = heads.collect();
        let conventional =
            ["main", "master", "trunk", "devel"].into_iter().find(|name| heads.contains(name));
        conventional.or(heads.first().copied()).map(str::to_string)
    }

    /// Returns `version` as a branch name, or for `HEAD` the remote's default branch if one is
    /// found. It does not check that `version` is a branch.
    pub(super) fn branch_name(&self, remote_refs: &[(String, String)]) -> Option<String> {
        if self.args.version == "HEAD" {
            Self::default_branch(remote_refs)
        } else {
            Some(self.args.version.clone())
        }
    }
}
