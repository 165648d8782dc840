//! Finds the revision that the work tree is compared with.

use super::git::Repository;
use language::diagnostic::Diagnostic;
use plan::document::Base;

/// Where branches are usually merged, in order of preference.
const DEFAULT_BRANCHES: [&str; 8] = [
    "upstream/HEAD",
    "origin/HEAD",
    "origin/main",
    "origin/master",
    "main",
    "master",
    "trunk",
    "develop",
];
const FETCH_HINT: &str = "fetch it first; CI systems often clone only the newest commit";

/// Returns the revision that the user has named.
pub(super) fn named(repository: &Repository, revision: &str) -> Result<Base, Vec<Diagnostic>> {
    let commit = repository.resolve(revision).map_err(|error| {
        let summary = format!("cannot find the revision `{revision}` in this clone");
        vec![Diagnostic::input(summary).note(error.to_string()).hint(FETCH_HINT)]
    })?;
    Ok(Base::new(revision.to_owned(), commit))
}

/// Returns the commit at which the branch left its target. Also returns true if there is no such
/// branch, so that the last commit is what to show unless there are uncommitted changes.
pub(super) fn discover(repository: &Repository) -> Result<(Base, bool), Vec<Diagnostic>> {
    let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    // The first is set only if the pipeline runs on the result of the merge.
    let gitlab = ["CI_MERGE_REQUEST_TARGET_BRANCH_SHA", "CI_MERGE_REQUEST_DIFF_BASE_SHA"];
    if let Some(commit) = gitlab.into_iter().find_map(variable) {
        return Ok((named(repository, &commit)?, false));
    }
    if let Some(branch) = variable("GITHUB_BASE_REF") {
        // GitHub checks out a merge into the target, usually without fetching any branch.
        let is_merge = variable("GITHUB_SHA") == repository.resolve("HEAD").ok()
            && repository.resolve("HEAD^2").is_ok();
        let base = if is_merge {
            named(repository, "HEAD~1")
        } else {
            merge_base(repository, &format!("origin/{branch}"))
        };
        return Ok((base?, false));
    }
    let head = named(repository, "HEAD")?;
    let Some(target) = DEFAULT_BRANCHES.iter().find_map(|name| repository.branch_name(name)) else {
        return Ok((head, true));
    };
    let base = merge_base(repository, &target)?;
    let is_on_target = repository.branch_name("HEAD").is_none_or(|branch| {
        branch == "HEAD"
            || branch == target
            || target.split_once('/').is_some_and(|(_, name)| name == branch)
    });
    Ok(if base.commit == head.commit && is_on_target { (head, true) } else { (base, false) })
}

fn merge_base(repository: &Repository, target: &str) -> Result<Base, Vec<Diagnostic>> {
    let commit = repository.merge_base(&named(repository, target)?.commit).map_err(|_| {
        let error = Diagnostic::input(format!("cannot find where this branch left `{target}`"));
        vec![error.hint("run `git fetch --unshallow`, or pass `--base REVISION`")]
    })?;
    Ok(Base::new(format!("merge base with {target}"), commit))
}
