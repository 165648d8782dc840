//! Selects dnf's repositories and updates their package lists.

use super::cache::is_dnf5;
use super::{DnfOptions, dnf_command};
use crate::overlay::creators::HostObject;
use crate::packages::{PackageManager, Packages};
use protocol::outcome::ModuleError;
use protocol::wildcard;

const REPOSITORY_DIR: &str = "/etc/yum.repos.d";

/// Returns the repository in a flag that makes dnf fail if there is no such repository.
fn required_repository(flag: &str) -> Option<&str> {
    let disabled = || flag.strip_prefix("--disablerepo=").filter(|_| is_dnf5());
    flag.strip_prefix("--enablerepo=").or_else(disabled)
}

/// Returns the repositories in the usual directory. dnf may have more.
fn configured_repositories() -> Vec<String> {
    let paths = std::fs::read_dir(REPOSITORY_DIR).into_iter().flatten().flatten().map(|e| e.path());
    let paths = paths.filter(|path| path.extension().is_some_and(|extension| extension == "repo"));
    let texts: Vec<String> = paths.filter_map(|path| std::fs::read_to_string(path).ok()).collect();
    let section = |line: &str| Some(line.trim().strip_prefix('[')?.strip_suffix(']')?.to_owned());
    texts.iter().flat_map(|text| text.lines()).filter_map(section).collect()
}

impl Packages<'_> {
    /// Drops the flags for repositories that the host lacks. Ansible ignores them, so playbooks
    /// list the names of several releases, such as `powertools,crb`.
    pub fn drop_unknown_repositories(
        &mut self,
        manager: PackageManager,
        options: &mut DnfOptions,
    ) -> Result<(), ModuleError> {
        let is_usable = |flag: &str, known: &[String]| {
            required_repository(flag).is_none_or(|patterns| {
                patterns.split(',').any(|one| known.iter().any(|id| wildcard::matches(one, id)))
            })
        };
        let all_usable = |known: &[String]| options.flags.iter().all(|flag| is_usable(flag, known));
        if manager != PackageManager::Dnf
            || all_usable(&[])
            || all_usable(&configured_repositories())
            || self.may_gain_repositories()
        {
            return Ok(());
        }
        let mut listing = options.clone();
        listing.flags.retain(|flag| required_repository(flag).is_none());
        let known = self.dnf_repositories(manager, "--all", &listing)?;
        options.flags.retain(|flag| {
            let is_kept = is_usable(flag, &known);
            if !is_kept {
                tracing::debug!("ignoring a repository that dnf does not have");
            }
            is_kept
        });
        Ok(())
    }

    /// Updates the package lists, even if they have not expired. A plan only records that.
    pub fn update_dnf_lists(
        &mut self,
        manager: PackageManager,
        options: &DnfOptions,
    ) -> Result<(), ModuleError> {
        self.record_list_update();
        let extra_args: &[&str] =
            if manager == PackageManager::Dnf { &["-y", "--refresh"] } else { &["-y"] };
        let command = dnf_command(manager, "makecache", &[], options, extra_args);
        let context = format!("{} cannot fetch the package lists", manager.name());
        self.run_mutating_checked(&command, &context).map(drop)
    }

    /// Returns true if an earlier task of the plan may add a repository.
    fn may_gain_repositories(&mut self) -> bool {
        !self.host.is_live()
            && (self.host.pending_creator(HostObject::Other).is_some()
                || self.host.overlay().nodes.keys().any(|path| path.starts_with(REPOSITORY_DIR)))
    }

    /// Returns the IDs of the `--enabled` repositories, or of `--all`.
    pub(super) fn dnf_repositories(
        &mut self,
        manager: PackageManager,
        selection: &str,
        options: &DnfOptions,
    ) -> Result<Vec<String>, ModuleError> {
        // yum takes the selection as a word.
        let is_yum = manager == PackageManager::Yum;
        let args = [if is_yum { selection.trim_start_matches('-') } else { selection }.to_owned()];
        let output = self.run_dnf_query(manager, |extra_args| {
            dnf_command(manager, "repolist", &args, options, &[&["-q"], extra_args].concat())
        })?;
        let text = output.require_success("cannot list the repositories")?.stdout_text();
        let rows = text.lines().filter(|line| !line.starts_with("repo id"));
        Ok(rows.filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect())
    }
}
