//! The `git` module: checks out a repository at a version.

mod bare;
pub(crate) mod credentials;
mod signature;
mod unpushed;
mod version;

use credentials::RepoUrl;
use host::clients::http::without_credentials;
use host::{Command, Host, Output};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

contract::arguments! {
    pub struct Args {
        @no_leading_dash ["repo", "remote", "refspec", "version", "reference"];
        @paths [executable];
        /// The repository: a URL, `host:path` for SSH, or a path on the host.
        repo ["name"]: String,
        /// The directory of the checkout. Not required with `clone: false`.
        dest: Option<PathBuf>,
        /// A branch, a tag, a full or abbreviated commit hash, or `HEAD` for the repository's
        /// default branch.
        version: String = "HEAD".to_string(),
        /// The name of the remote.
        remote: String = "origin".to_string(),
        /// A refspec to fetch in addition to branches and tags, e.g. a change under review.
        refspec: Option<String>,
        /// If true, discard local work: modified files, untracked files that the version would
        /// overwrite, and unpushed commits. This destroys data.
        force: bool = false,
        /// Create a shallow clone with this many commits.
        depth: Option<u64>,
        /// If true, clone the repository if there is no checkout yet. If false, only look up the
        /// version.
        clone: bool = true,
        /// If true, update an existing checkout to `version`.
        update: bool = true,
        /// The path of `git`, if it is not in `PATH`.
        executable: Option<String>,
        /// If true, create a bare repository, without a working tree.
        bare: bool = false,
        /// The umask for created files, in octal.
        umask: Option<String>,
        /// If true, also check out submodules.
        recursive: bool = true,
        /// If true, clone only the history of `version`.
        single_branch: bool = false,
        /// If true, update submodules to the tip of the branch that they track.
        track_submodules: bool = false,
        /// If true, require a valid GPG signature on the version.
        verify_commit: bool = false,
        /// The fingerprints of trusted keys. The version must be signed by one of them.
        gpg_allowlist ["gpg_whitelist"]: Vec<String> = Vec::new(),
        /// The path of an archive to create from the version: `.zip`, `.tar`, `.tar.gz` or `.tgz`.
        archive: Option<PathBuf>,
        /// A prefix for every path in the archive.
        archive_prefix: Option<String>,
        /// A directory to keep the git repository in, separate from the working tree.
        separate_git_dir: Option<PathBuf>,
        /// If true, accept any SSH host key (insecure).
        accept_hostkey: bool = false,
        /// If true, accept the SSH host key of a host that is seen for the first time.
        accept_newhostkey: bool = false,
        /// Additional options for `ssh`.
        ssh_opts: Option<String>,
        /// The SSH private key.
        key_file: Option<PathBuf>,
        /// A reference repository on the host to borrow objects from.
        reference: Option<String>,
    }
}

contract::module! {
    name: "git", collection: "ansible.builtin", aliases: [], effects: World,
    foresight: Declares,
    traits: [fills_directory, writes_unnamed_files],
    resources: |task| task.resources(Kind::Checkout, "{dest}"),
    doc: "Clones a git repository or updates a checkout to a version. Needs `git` on the host. A \
          plan queries the remote for the version and shows the commits before and after.",
    examples: [
        r#"{"repo": "https://git.example.org/app.git", "dest": "/srv/app", "version": "v1.2"}"#,
        r#"{"repo": "git@git.example.org:app.git", "dest": "/srv/app", "key_file": "/root/.ssh/deploy", "accept_newhostkey": true}"#,
    ],
}

/// The context of one run: the task's arguments and its checkout.
struct Git<'a> {
    args: &'a Args,
    repo_url: RepoUrl,
    dest: PathBuf,
    /// The shell words that start SSH.
    ssh_program: String,
}

/// Returns the SSH command that the task's or the host's environment selects. As in Ansible,
/// `GIT_SSH` has precedence.
fn ssh_program(host: &Host) -> String {
    let variable = |name| host.env_var(name).filter(|value| !value.is_empty());
    variable("GIT_SSH")
        .map(|path| formats::shell::quoted(&path))
        .or_else(|| variable("GIT_SSH_COMMAND"))
        .unwrap_or_else(|| "ssh".to_owned())
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let dest = match &args.dest {
        Some(dest) => dest.clone(),
        None if !args.clone => PathBuf::new(),
        None => {
            return Err(ModuleError::failed(
                "the destination directory must be specified unless clone=no",
            ));
        }
    };
    if args.separate_git_dir.is_some() && args.bare {
        return Err(ModuleError::failed(
            "parameters are mutually exclusive: separate_git_dir|bare",
        ));
    }
    let git =
        Git { args, repo_url: RepoUrl::parse(&args.repo), dest, ssh_program: ssh_program(host) };
    let config = if args.bare { git.dest.join("config") } else { git.dest.join(".git") };
    if args.dest.is_none() || host.files().stat_followed(&config)?.is_none() {
        return git.clone_new(host);
    }
    let before = git.query(host, &["rev-parse", "HEAD"])?.success_text();
    if !args.update {
        return Ok(git.outcome(before.clone(), before));
    }
    if args.bare { git.update_bare(host, before) } else { git.update(host, before) }
}

impl Git<'_> {
    /// Builds a git command with the task's umask, SSH options and credentials. It runs in the
    /// checkout if `in_repository` is true.
    fn git_command<'w>(
        &self,
        in_repository: bool,
        git_args: impl IntoIterator<Item = &'w str>,
    ) -> Command {
        let program = self.args.executable.as_deref().unwrap_or("git");
        let (options, mut environment) = self.repo_url.credential_helper_options();
        let umask = self
            .args
            .umask
            .iter()
            .flat_map(|umask| ["sh", "-c", "umask \"$0\" && exec \"$@\"", umask])
            .map(str::to_string);
        let argv = umask
            .chain([program.to_string()])
            .chain(options)
            .chain(git_args.into_iter().map(str::to_string));
        environment.extend([
            ("GIT_TERMINAL_PROMPT".to_string(), "0".to_string()),
            ("LC_ALL".into(), "C".into()),
        ]);
        environment.push(("GIT_SSH_COMMAND".into(), self.ssh_command()));
        Command { cwd: in_repository.then(|| self.dest.clone()), environment, ..Command::new(argv) }
    }

    /// Returns the value of `GIT_SSH_COMMAND` for the task's host key, key file and SSH options.
    fn ssh_command(&self) -> String {
        let mut line = format!("{} -o BatchMode=yes", self.ssh_program);
        match (self.args.accept_hostkey, self.args.accept_newhostkey) {
            (true, _) => line.push_str(" -o StrictHostKeyChecking=no"),
            (_, true) => line.push_str(" -o StrictHostKeyChecking=accept-new"),
            _ => {}
        }
        if let Some(key) = &self.args.key_file {
            line.push_str(&format!(
                " -i {} -o IdentitiesOnly=yes",
                host::processes::command::quoted(&key.display().to_string())
            ));
        }
        if let Some(options) = &self.args.ssh_opts {
            line.push_str(&format!(" {options}"));
        }
        line
    }

    /// Runs a read-only git command in the checkout and returns its output, whatever the exit code.
    /// Fails on "dubious ownership".
    fn query(&self, host: &mut Host, git_args: &[&str]) -> Result<Output, ModuleError> {
        self.require_trusted_owner(host.query(&self.git_command(true, git_args.iter().copied()))?)
    }

    /// Fails with a hint if git reported "dubious ownership", because all other output would be
    /// wrong too. Otherwise returns the output unchanged.
    fn require_trusted_owner(&self, output: Output) -> Result<Output, ModuleError> {
        let stderr = output.stderr_text();
        let Some((_, after)) = stderr.split_once("detected dubious ownership in repository at '")
        else {
            return Ok(output);
        };
        let dir = after.split('\'').next().unwrap_or_default();
        let failure = Failure::new(format!(
            "git refuses to work in {dir}: it belongs to another user, not the user that this task runs as"
        ));
        let trust = format!("git config --global --add safe.directory {dir}");
        Err(failure
            .hint(format!(
                "run the task as its owner (`become_user`), or have this user trust it: `{trust}`"
            ))
            .into())
    }

    /// Clones the repository if no checkout exists yet. With `clone: false`, only looks up the
    /// version.
    fn clone_new(&self, host: &mut Host) -> Result<Outcome, ModuleError> {
        let args = self.args;
        let remote_refs = match self.list_remote_refs(host, false) {
            Err(ModuleError::Unknown(reason))
                if args.clone && args.dest.is_some() && !host.is_live() =>
            {
                return self.plan_clone(host, &reason);
            }
            remote_refs => remote_refs?,
        };
        let (after, is_branch) = self.resolve_version(&remote_refs)?;
        if args.clone && args.dest.is_some() && self.dest_is_occupied(host) {
            let failure = Failure::new(format!(
                "cannot clone to {}: it already contains files and is not a checkout",
                self.display_path()
            ));
            return Err(failure.hint("check `dest`, or move the existing files elsewhere").into());
        }
        let change = Change::new(Action::Create, Kind::Checkout, self.display_path()).field(
            "version",
            Value::Null,
            after.as_str(),
        );
        if !args.clone || args.dest.is_none() {
            host.apply_with_commands(change, &[])?;
            return Ok(self.outcome(None, Some(after)));
        }
        let dest = self.display_path();
        let depth = args.depth.map(|depth| depth.to_string());
        let separate_git_dir_option = args
            .separate_git_dir
            .as_ref()
            .map(|path| format!("--separate-git-dir={}", path.display()));
        let is_named_ref = args.version != "HEAD"
            && remote_refs.iter().any(|(name, _)| {
                name.strip_prefix("refs/heads/").or(name.strip_prefix("refs/tags/"))
                    == Some(args.version.as_str())
            });
        let mut git_args = vec!["clone", "--origin", &args.remote];
        git_args.extend(args.bare.then_some("--bare"));
        git_args.extend(args.single_branch.then_some("--single-branch"));
        git_args.extend(separate_git_dir_option.as_deref());
        if let Some(depth) = depth.as_deref().filter(|_| is_named_ref || args.version == "HEAD") {
            git_args.extend(["--depth", depth]);
        }
        if let Some(reference) = &args.reference {
            git_args.extend(["--reference", reference]);
        }
        if is_named_ref {
            git_args.extend(["--branch", &args.version]);
        }
        git_args.extend(["--", &self.repo_url.url, &dest]);
        let mut commands = vec![self.git_command(false, git_args)];
        if let Some(parent) = self.dest.parent() {
            commands.insert(0, Command::new(["mkdir", "-p", &parent.display().to_string()]));
        }
        commands.extend(args.refspec.as_ref().map(|refspec| {
            self.git_command(true, ["fetch", args.remote.as_str(), refspec.as_str()])
        }));
        if !args.bare && !is_branch && !is_named_ref {
            commands.push(self.git_command(true, ["checkout", "--force", args.version.as_str()]));
        }
        host.apply_with_commands(change, &commands)?;
        if let Some(path) = args.separate_git_dir.as_ref().filter(|_| !host.is_live()) {
            host.mark_content_unknown(
                Some(&format!("{}/", path.display())),
                &format!("the checkout {}", self.display_path()),
            );
        }
        self.verify_signature(host, true)?;
        self.update_submodules(host)?;
        if self.repo_url.has_credentials() {
            host.run_unrecorded(&self.set_remote_commands("set-url"))?;
        }
        self.write_archive(host, &after, true)?;
        let after = self.checked_out_commit(host, after)?;
        Ok(self.outcome(None, Some(after)))
    }

    /// Plans the clone if the remote cannot be queried yet, because of `reason`. The commit is
    /// unknown unless `version` is a full hash.
    fn plan_clone(&self, host: &mut Host, reason: &str) -> Result<Outcome, ModuleError> {
        let version = &self.args.version;
        let is_commit = version.len() == 40 && version.bytes().all(|byte| byte.is_ascii_hexdigit());
        let after = if is_commit { Value::str(version) } else { Value::unknown(reason) };
        let change = Change::new(Action::Create, Kind::Checkout, self.display_path()).field(
            "version",
            Value::Null,
            after.clone(),
        );
        host.apply_with_commands(change, &[self.git_command(false, ["clone"])])?;
        Ok(Outcome::new().with("before", Value::Null).with("after", after))
    }

    /// Returns true if the destination is a non-empty directory.
    fn dest_is_occupied(&self, host: &mut Host) -> bool {
        host.files().entry_names(&self.dest).ok().flatten().is_some_and(|names| !names.is_empty())
    }

    /// Returns the full hash of HEAD after a checkout; in a plan or a bare repository, `after`
    /// unchanged.
    fn checked_out_commit(&self, host: &mut Host, after: String) -> Result<String, ModuleError> {
        match host.is_live() && !self.args.bare {
            true => Ok(self.query(host, &["rev-parse", "HEAD"])?.success_text().unwrap_or(after)),
            false => Ok(after),
        }
    }

    /// Brings an existing checkout, whose HEAD is `before`, to the wanted version. Refuses to lose
    /// local work unless `force` is set.
    fn update(&self, host: &mut Host, before: Option<String>) -> Result<Outcome, ModuleError> {
        let args = self.args;
        let status = self.query(host, &["status", "--porcelain", "--untracked-files=no"])?;
        let status = status.require_success(&format!(
            "cannot determine whether {} has local changes",
            self.display_path()
        ))?;
        let modified = !status.stdout_text().trim().is_empty();
        if modified && !args.force {
            return Err(Failure::new(format!(
                "Local modifications exist in the destination: {} (force=no).",
                self.display_path()
            ))
            .hint("`force: true` discards them")
            .with("before", before)
            .into());
        }
        let (url_changed, url) = self.remote_url_change(host)?;
        let remote_refs = self.list_remote_refs(host, true)?;
        let (after, is_branch) = self.resolve_version_with_checkout(host, &remote_refs)?;
        let is_same_commit = before.as_deref() == Some(after.as_str());
        if is_same_commit && !modified && !url_changed {
            self.verify_signature(host, false)?;
            self.update_submodules(host)?;
            self.write_archive(host, &after, false)?;
            return Ok(self.outcome(before, Some(after)).with("remote_url_changed", false));
        }
        let mut change = Change::new(Action::Update, Kind::Checkout, self.display_path());
        if !is_same_commit {
            change = change.field("version", before.clone(), after.as_str());
        }
        if modified {
            change = change.field("local changes", true, false);
        }
        for (label, lost) in self.work_at_risk(
            host,
            &remote_refs,
            is_branch,
            before.as_deref().filter(|_| !is_same_commit),
            &after,
        )? {
            change = change.field(label, lost.join("\n"), Value::Null);
        }
        change = self.add_url_change(change, url_changed, url.as_deref());
        let mut commands = Vec::new();
        if url_changed {
            let remote_subcommand = if url.is_some() { "set-url" } else { "add" };
            commands.extend(self.set_remote_commands(remote_subcommand));
        }
        commands.extend(self.checkout_commands(&remote_refs, is_branch, &after));
        host.apply_with_commands(change, &commands)?;
        self.verify_signature(host, true)?;
        self.update_submodules(host)?;
        self.write_archive(host, &after, true)?;
        let after = self.checked_out_commit(host, after)?;
        Ok(self.outcome(before, Some(after)).with("remote_url_changed", url_changed))
    }

    /// Returns whether the checkout's remote URL differs from `repo`, and that URL if one is
    /// configured.
    fn remote_url_change(&self, host: &mut Host) -> Result<(bool, Option<String>), ModuleError> {
        let url = self
            .query(host, &["config", "--get", &format!("remote.{}.url", self.args.remote)])?
            .success_text();
        let is_same = |url: &str| {
            url.strip_prefix("file://").unwrap_or(url) == self.args.repo || url == self.args.repo
        };
        Ok((!url.as_deref().is_some_and(is_same), url))
    }

    /// Adds the change of the remote URL to `change` if `url_changed` is true, with credentials
    /// redacted.
    fn add_url_change(&self, change: Change, url_changed: bool, url: Option<&str>) -> Change {
        if !url_changed {
            return change;
        }
        let before = url.map(without_credentials);
        match before.as_deref() == Some(&self.repo_url.url) {
            true => change.field(
                "login",
                Value::from(url.map(str::to_owned)).into_secret(),
                Value::str(&self.args.repo).into_secret(),
            ),
            false => change.field("remote", before, self.repo_url.url.as_str()),
        }
    }

    /// Returns the untracked files and unpushed commits that moving to `after` would destroy, as
    /// labelled lists for the plan.
    ///
    /// # Errors
    /// Fails if any would be destroyed and `force` is not set.
    fn work_at_risk(
        &self,
        host: &mut Host,
        remote_refs: &[(String, String)],
        is_branch: bool,
        before: Option<&str>,
        after: &str,
    ) -> Result<Vec<(&'static str, Vec<String>)>, ModuleError> {
        let Some(before) = before else { return Ok(Vec::new()) };
        let branch = self.branch_name(remote_refs).filter(|_| is_branch);
        let files = self.lost_files(host, remote_refs, before, after)?;
        let commits = self.lost_commits(host, remote_refs, branch.as_deref())?;
        if !self.args.force && !files.is_empty() {
            let message = format!(
                "files in {} that git does not track would be overwritten: {}",
                self.display_path(),
                files.join(", ")
            );
            return Err(Failure::new(message)
                .hint("move them away; `force: true` discards them")
                .with("before", before)
                .into());
        }
        if !self.args.force && !commits.is_empty() {
            let message = format!(
                "{} has unpushed commits that would be lost: {}",
                self.display_path(),
                commits.join(", ")
            );
            return Err(Failure::new(message)
                .hint("push them; `force: true` discards them")
                .with("before", before)
                .into());
        }
        let at_risk = [("files git does not know", files), ("commits no server has", commits)];
        Ok(at_risk.into_iter().filter(|(_, lost)| !lost.is_empty()).collect())
    }

    /// Returns the commands that point the remote at `repo`; `subcommand` is `add` or `set-url`.
    /// Credentials stay off the command line.
    fn set_remote_commands(&self, subcommand: &str) -> Vec<Command> {
        let remote_command = |url: &str| {
            self.git_command(true, ["remote", subcommand, self.args.remote.as_str(), url])
        };
        if !self.repo_url.has_credentials() {
            return vec![remote_command(&self.repo_url.url)];
        }
        credentials::write_secret_commands(
            &self.args.repo,
            remote_command,
            self.git_command(true, ["config", "--edit"]),
        )
        .to_vec()
    }

    /// Returns the commands that fetch, check out the version and hard-reset to `commit`.
    fn checkout_commands(
        &self,
        remote_refs: &[(String, String)],
        is_branch: bool,
        commit: &str,
    ) -> Vec<Command> {
        let args = self.args;
        let depth = args.depth.map(|depth| format!("--depth={depth}"));
        let from = if self.repo_url.has_credentials() {
            self.repo_url.url.as_str()
        } else {
            args.remote.as_str()
        };
        let mut git_args = vec!["fetch", "--force"];
        git_args.extend(depth.as_deref());
        let tracking = format!("+refs/heads/*:refs/remotes/{}/*", args.remote);
        git_args.extend(["--tags", from, &tracking]);
        git_args.extend(args.refspec.as_deref());
        let mut commands = vec![self.git_command(true, git_args)];
        match self.branch_name(remote_refs).filter(|_| is_branch) {
            Some(branch) => {
                commands.push(self.git_command(
                    true,
                    [
                        "checkout",
                        "--force",
                        "-B",
                        &branch,
                        &format!("refs/remotes/{}/{branch}", args.remote),
                    ],
                ));
            }
            None => commands.push(self.git_command(
                true,
                ["checkout", "--force", if is_branch { commit } else { &args.version }],
            )),
        }
        commands.push(self.git_command(true, ["reset", "--hard", commit]));
        commands
    }

    /// Returns the commands that sync the submodules' URLs. Relative ones are resolved against the
    /// remote's URL without its credentials.
    fn submodule_sync_commands(&self) -> Vec<Command> {
        if !self.repo_url.has_credentials() {
            return vec![self.git_command(true, ["submodule", "sync", "--recursive"])];
        }
        let url_config = format!("remote.{}.url={}", self.args.remote, self.repo_url.url);
        vec![
            self.git_command(true, ["-c", &url_config, "submodule", "sync"]),
            self.git_command(true, ["-c", &url_config, "submodule", "init"]),
            self.git_command(true, ["submodule", "foreach", "git submodule sync --recursive"]),
        ]
    }

    /// Initialises and updates submodules that are not at their recorded commit, or all with
    /// `track_submodules`. Does nothing unless `recursive` is set.
    fn update_submodules(&self, host: &mut Host) -> Result<(), ModuleError> {
        let args = self.args;
        let gitmodules = self.dest.join(".gitmodules");
        if !args.recursive
            || args.bare
            || !matches!(host.files().stat_followed(&gitmodules), Ok(Some(_)))
        {
            return Ok(());
        }
        let output = self.query(host, &["submodule", "status", "--recursive"])?;
        let status = host.require_answer(output, "cannot inspect the submodules")?.stdout_text();
        let needs_update =
            args.track_submodules || status.lines().any(|line| line.starts_with(['-', '+', 'U']));
        if !needs_update {
            return Ok(());
        }
        let mut git_args = vec!["submodule", "update", "--init", "--recursive"];
        // Without `--force`, git keeps untracked files in submodules.
        git_args.extend(args.force.then_some("--force"));
        git_args.extend(args.track_submodules.then_some("--remote"));
        let commands: Vec<Command> = self
            .submodule_sync_commands()
            .into_iter()
            .chain([self.git_command(true, git_args)])
            .collect();
        if args.track_submodules {
            host.run_unrecorded(&commands)?;
            let new_status =
                self.query(host, &["submodule", "status", "--recursive"])?.stdout_text();
            if new_status != status {
                let change = Change::new(Action::Update, Kind::Submodules, self.display_path())
                    .field("versions", status, new_status);
                host.apply_with_commands(change, &[])?;
            }
            return Ok(());
        }
        host.apply_with_commands(
            Change::new(Action::Update, Kind::Submodules, self.display_path()).field(
                "state",
                "behind",
                "checked out",
            ),
            &commands,
        )
    }

    /// Writes the archive if it is missing or the version changed.
    fn write_archive(
        &self,
        host: &mut Host,
        after: &str,
        changed: bool,
    ) -> Result<(), ModuleError> {
        let Some(path) = &self.args.archive else { return Ok(()) };
        if !changed && host.files().stat_followed(path)?.is_some() {
            return Ok(());
        }
        let archive_path = path.display().to_string();
        let output = format!("--output={archive_path}");
        let prefix = self.args.archive_prefix.as_ref().map(|prefix| format!("--prefix={prefix}"));
        let mut git_args = vec!["archive", output.as_str()];
        git_args.extend(prefix.as_deref());
        git_args.push(after);
        let change = Change::new(Action::Update, Kind::Archive, archive_path.as_str()).field(
            "version",
            Value::Null,
            after,
        );
        host.apply_with_commands(change, &[self.git_command(true, git_args)])
    }

    /// Returns the checkout's path as text.
    fn display_path(&self) -> String {
        self.dest.display().to_string()
    }

    /// Builds the result with the commits `before` and `after`; an abbreviated `after` is reported
    /// as unknown.
    fn outcome(&self, before: Option<String>, after: Option<String>) -> Outcome {
        // A plan cannot expand an abbreviated hash without fetching the commit.
        let is_short =
            |name: &String| name.len() < 40 && name.chars().all(|c| c.is_ascii_hexdigit());
        let after = if after.as_ref().is_some_and(is_short) {
            Value::unknown("after")
        } else {
            after.into()
        };
        Outcome::new().with("before", before).with("after", after)
    }
}

#[cfg(test)]
mod tests;
