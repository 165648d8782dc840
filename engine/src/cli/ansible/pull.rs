//! `ansible-pull`: checks out a playbook repository and applies the matching playbook to this
//! machine.

use super::adhoc::AdHoc;
use super::playbook;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use clap::{CommandFactory, FromArgMatches, Parser};
use language::collections::installed::home_dir;
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind};
use serde_json::{Map, Value as Json, json};
use std::path::{Path, PathBuf};
use terminal::output::{eprint, print};

/// Check out a repository and run its playbooks on this machine, with the options and exit codes of
/// `ansible-pull`.
///
/// Playbook paths are relative to the checkout. If no playbook is given, the command runs
/// `HOSTNAME.yml` (trying the fully qualified name, then the short name) or else `local.yml`.
#[derive(Debug, Parser)]
#[command(name = "ansible-pull", version = super::version(), max_term_width = 100)]
pub(crate) struct PullProgram {
    #[command(flatten)]
    hosts: InventoryOptions,
    #[command(flatten)]
    playbook: PlaybookOptions,
    #[command(flatten)]
    connection: ConnectionOptions,
    /// URL of the repository (required)
    #[arg(short = 'U', long, value_name = "URL")]
    url: Option<String>,
    /// Directory to check out into [default: ~/.ansible/pull/HOSTNAME]
    #[arg(short = 'd', long = "directory", value_name = "DIR")]
    folder: Option<PathBuf>,
    /// Branch, tag or commit to check out
    #[arg(short = 'C', long, value_name = "VERSION")]
    checkout: Option<String>,
    /// Version control module to check out with
    #[arg(short = 'm', long, value_name = "MODULE", default_value = "git", value_parser = ["git", "subversion", "hg", "bzr"])]
    module_name: String,
    /// Skip the playbooks if the checkout did not change
    #[arg(short = 'o', long)]
    only_if_changed: bool,
    /// Wait a random time of up to this many seconds before starting
    #[arg(short = 's', long, value_name = "SECONDS")]
    sleep: Option<u64>,
    /// Run the playbooks even if the checkout fails (dangerous: they also run if `--verify-commit`
    /// rejects the commit)
    #[arg(short = 'f', long)]
    force: bool,
    /// Fetch the full history instead of only the latest commit (git only)
    #[arg(long)]
    full: bool,
    /// Disable SSH host key checking for the repository's server (insecure; git only)
    #[arg(long)]
    accept_host_key: bool,
    /// Fail the checkout unless it has a valid signature from a trusted key (git only)
    #[arg(long)]
    verify_commit: bool,
    /// Discard local changes in the checkout
    #[arg(long)]
    clean: bool,
    /// Update submodules to the tip of the branch they track (git only)
    #[arg(long)]
    track_subs: bool,
    /// Delete the whole checkout directory after running the playbooks
    #[arg(long)]
    purge: bool,
    /// Run the playbooks in check mode; the checkout is still updated
    #[arg(long)]
    check: bool,
    /// Show diffs of changed files
    #[arg(long)]
    diff: bool,
    /// List the hosts that each play targets, without running any tasks
    #[arg(long)]
    list_hosts: bool,
    /// Discard the inventory hosts' cached facts before running
    #[arg(long)]
    flush_cache: bool,
}

/// Parses the command line of `ansible-pull`, where `-f` means `--force` rather than `--forks`.
///
/// # Errors
/// Returns a usage error, or the help text if it was requested.
pub(super) fn parse_args() -> Result<PullProgram, clap::Error> {
    let command = PullProgram::command().mut_arg("forks", |forks| forks.short(None::<char>));
    PullProgram::from_arg_matches(&command.try_get_matches()?)
}

impl PullProgram {
    pub(crate) fn run(self) -> Result<u8, Vec<Diagnostic>> {
        let usage = |summary: &str| Err(vec![Diagnostic::new(Kind::Usage, summary)]);
        let Some(url) = self.url.as_deref().filter(|url| !url.is_empty()) else {
            return usage("URL for repository not specified, use -h for help");
        };
        let hostnames = local_hostnames();
        let default_location = || Some(home_dir()?.join(".ansible/pull").join(hostnames.first()?));
        let Some(directory) = self.folder.clone().or_else(default_location) else {
            return usage("cannot determine the checkout directory: set it with `--directory`");
        };
        let directory = std::path::absolute(&directory).unwrap_or(directory);
        print(&format!(
            "Starting Ansible Pull at {}\n",
            language::template::format_current_time("%Y-%m-%d %H:%M:%S")
        ));
        if let Some(max_seconds) = self.sleep.filter(|max_seconds| *max_seconds > 0) {
            let seconds = random_u64() % (max_seconds + 1);
            print(&format!("Sleeping for {seconds} seconds...\n"));
            std::thread::sleep(std::time::Duration::from_secs(seconds));
        }
        let command_line = [
            "ansible",
            "localhost",
            "--inventory",
            "localhost,",
            "--connection",
            "local",
            "--module-name",
            self.module_name.as_str(),
            "--args",
        ];
        let arguments = self.checkout_arguments(url, &directory).to_string();
        let task = AdHoc::try_parse_from(command_line.into_iter().chain([arguments.as_str()]))
            .map_err(|error| vec![Diagnostic::input(error.to_string())])?;
        let Some(run) = task.execute()? else { return Ok(EXIT_DONE) };
        let code = playbook::ansible_exit_code(&run);
        if code != 0 && !self.force {
            return Ok(code);
        }
        if code != 0 {
            eprint(
                "[WARNING]: Unable to update repository. Continuing with (forced) run of playbook.\n",
            );
        } else if self.only_if_changed
            && !run.progress.counts().iter().any(|(_, counts, _)| counts.changed > 0)
        {
            print("Repository has not changed, quitting.\n");
            return Ok(EXIT_DONE);
        }
        self.apply(&directory, &hostnames)
    }

    /// Returns the arguments for the version control module that checks `url` out into `directory`.
    fn checkout_arguments(&self, url: &str, directory: &Path) -> Json {
        let mut arguments = Map::from_iter([
            ("repo".to_owned(), json!(url)),
            ("dest".to_owned(), json!(directory)),
        ]);
        let mut set_field = |name: &str, value: Json| _ = arguments.insert(name.to_owned(), value);
        let is_git = self.module_name == "git";
        if let Some(version) = &self.checkout {
            set_field(
                if matches!(self.module_name.as_str(), "subversion" | "hg") {
                    "revision"
                } else {
                    "version"
                },
                json!(version),
            );
        }
        if self.clean {
            set_field("force", true.into());
        }
        if is_git {
            let flags = [
                ("accept_hostkey", self.accept_host_key),
                ("verify_commit", self.verify_commit),
                ("track_submodules", self.track_subs),
            ];
            flags
                .into_iter()
                .filter(|(_, is_set)| *is_set)
                .for_each(|(name, _)| set_field(name, true.into()));
            if let Some(key) = &self.connection.private_key {
                set_field("key_file", json!(key));
            }
            if !self.full {
                set_field("depth", 1.into());
            }
        }
        Json::Object(arguments)
    }

    /// Applies the playbooks to this machine, which an inventory may list under several names.
    fn apply(self, directory: &Path, hostnames: &[String]) -> Result<u8, Vec<Diagnostic>> {
        let playbooks = find_playbooks(&self.playbook.playbooks, directory, hostnames)?;
        let absolute = |source: &String| match std::path::absolute(source) {
            Ok(path) if path.exists() && !source.contains(',') => path.display().to_string(),
            // Leave other sources unchanged: they may be relative to the checkout.
            _ => source.clone(),
        };
        let inventory = self.hosts.inventory.iter().map(absolute).collect();
        // Change directory so that the checkout's `ansible.cfg` applies.
        std::env::set_current_dir(directory)
            .map_err(|error| vec![*language::files::file_read_error(directory, &error)])?;
        let local_host_pattern = || {
            ["localhost"]
                .into_iter()
                .chain(hostnames.iter().map(String::as_str))
                .chain(["127.0.0.1"])
                .collect::<Vec<_>>()
                .join(",")
        };
        let run = playbook::Options {
            hosts: InventoryOptions {
                inventory,
                limit: Some(self.hosts.limit.clone().unwrap_or_else(local_host_pattern)),
                ..self.hosts
            },
            playbook: PlaybookOptions { playbooks, ..self.playbook },
            connection: ConnectionOptions {
                connection: self.connection.connection.clone().or_else(|| Some("local".into())),
                ..self.connection
            },
            check: self.check,
            diff: self.diff,
            list_hosts: self.list_hosts,
            flush_cache: self.flush_cache,
            syntax_check: false,
            list_tasks: false,
            list_tags: false,
            step: false,
        };
        let code = run.run_and_report();
        if self.purge {
            // Leave the directory before deleting it.
            let removal =
                std::env::set_current_dir("/").and_then(|()| std::fs::remove_dir_all(directory));
            removal.unwrap_or_else(|error| {
                eprint(&format!("[WARNING]: cannot remove {}: {error}\n", directory.display()))
            });
        }
        Ok(code)
    }
}

/// Returns the named playbooks in the checkout; if none are named, `HOSTNAME.yml` for one of
/// `names`, or else `local.yml`.
fn find_playbooks(
    requested: &[PathBuf],
    directory: &Path,
    names: &[String],
) -> Result<Vec<PathBuf>, Vec<Diagnostic>> {
    let no_playbook_error = |missing: &[PathBuf]| {
        let error = Diagnostic::new(Kind::Usage, "Could not find a playbook to run.");
        vec![error.note(format!("looked for {}", language::files::format_path_list(missing)))]
    };
    if requested.is_empty() {
        let candidates: Vec<PathBuf> = names
            .iter()
            .map(String::as_str)
            .chain(["local"])
            .map(|name| directory.join(format!("{name}.yml")))
            .collect();
        let first = candidates
            .iter()
            .find(|path| path.is_file())
            .ok_or_else(|| no_playbook_error(&candidates))?;
        return Ok(vec![first.clone()]);
    }
    let (existing, missing): (Vec<PathBuf>, Vec<PathBuf>) =
        requested.iter().map(|path| directory.join(path)).partition(|path| path.is_file());
    if missing.is_empty() { Ok(existing) } else { Err(no_playbook_error(&missing)) }
}

/// Returns this machine's hostnames: fully qualified first, then without the domain.
fn local_hostnames() -> Vec<String> {
    let node = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let hostname_output = std::process::Command::new("hostname")
        .arg("-f")
        .output()
        .ok()
        .filter(|output| output.status.success());
    let fqdn = hostname_output
        .map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned())
        .filter(|name| !name.is_empty());
    let fqdn = fqdn.unwrap_or_else(|| node.clone());
    let short = |name: &str| name.split('.').next().unwrap_or_default().to_owned();
    let mut names = vec![fqdn.clone(), node.clone(), short(&fqdn), short(&node)];
    let mut seen = std::collections::HashSet::new();
    // The caller adds `localhost` separately.
    names.retain(|name| !name.is_empty() && seen.insert(name.clone()));
    names
}

fn random_u64() -> u64 {
    formats::random::bytes().map_or_else(|_| std::process::id().into(), u64::from_le_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_become_arguments() {
        PullProgram::command().mut_arg("forks", |forks| forks.short(None::<char>)).debug_assert();
        let parsed = |words: &[&str]| {
            let command =
                PullProgram::command().mut_arg("forks", |forks| forks.short(None::<char>));
            PullProgram::from_arg_matches(
                &command
                    .try_get_matches_from([&["ansible-pull"], words].concat())
                    .expect("options"),
            )
            .expect("options")
        };
        let git = parsed(&[
            "-U",
            "https://a/b",
            "-C",
            "v1",
            "-f",
            "--verify-commit",
            "--full",
            "--clean",
        ]);
        assert!(git.force && git.connection.forks.is_none());
        let arguments = json!({"repo": "https://a/b", "dest": "/d", "version": "v1", "verify_commit": true, "force": true});
        assert_eq!(git.checkout_arguments("https://a/b", Path::new("/d")), arguments);
        let other = parsed(&["-U", "x", "-C", "7", "-m", "subversion"]);
        assert_eq!(
            other.checkout_arguments("x", Path::new("/d")),
            json!({"repo": "x", "dest": "/d", "revision": "7"})
        );
    }
}
