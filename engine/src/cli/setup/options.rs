//! Options shared by several commands, using Ansible's names.

use super::config::Config;
use clap::Args;
use language::diagnostic::Diagnostic;
use language::vault::{PasswordSource, Vault, VaultPassword};
use protocol::change::ResourcePattern;
use protocol::home::expand_home;
use report::profile::Profiler;
use run::apply::{PruneSelection, PruneSettings};
use std::path::PathBuf;
use std::sync::Arc;
use terminal::output::eprint;

/// Options that select the inventory and its hosts.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct InventoryOptions {
    /// Inventory source: a file, directory, script, directory with a Vagrantfile, or
    /// comma-separated list of hosts (repeatable) [default: the `inventory` setting, or a file such as
    /// `hosts.yaml` in the current directory]
    #[arg(short = 'i', long = "inventory", alias = "inventory-file", value_name = "INVENTORY")]
    pub(crate) inventory: Vec<String>,
    /// Restrict the command to hosts that match a pattern or are listed in `@FILE`
    #[arg(short = 'l', long = "limit", alias = "subset", value_name = "PATTERN")]
    pub(crate) limit: Option<String>,
    /// Vault passwords for encrypted files and values.
    #[command(flatten)]
    pub(crate) vault: VaultOptions,
    /// Whether unreadable inventories are skipped, as Ansible does.
    #[arg(skip)]
    pub(crate) lenient: bool,
    /// Whether the current directory is searched if nothing names an inventory.
    #[arg(skip)]
    pub(crate) search: InventorySearch,
    /// Whether the inventory keeps the definitions that later ones replace.
    #[arg(skip)]
    pub(crate) records_origins: bool,
    /// If set, connections to other hosts are refused.
    #[arg(skip)]
    pub(crate) allowed: Option<run::apply::AllowedHosts>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum InventorySearch {
    /// The result is printed.
    #[default]
    Announced,
    Silent,
    /// An earlier search has found nothing.
    Off,
}

/// Options that supply vault passwords.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct VaultOptions {
    /// Read a vault password from a file, or from its output if the file is executable (repeatable)
    #[arg(long = "vault-password-file", alias = "vault-pass-file", value_name = "FILE")]
    pub(crate) password_files: Vec<String>,
    /// Vault ID and the source of its password: a file, an executable or `prompt` (repeatable)
    #[arg(long = "vault-id", value_name = "[ID@]SOURCE")]
    pub(crate) ids: Vec<String>,
    /// Prompt for the vault password
    #[arg(short = 'J', long = "ask-vault-pass", alias = "ask-vault-password")]
    pub(crate) ask: bool,
    /// The passwords from a parent process. They replace all other sources.
    #[arg(skip)]
    pub(crate) received: Option<Vec<VaultPassword>>,
}

impl VaultOptions {
    /// Returns the password sources from the configuration and these options, in Ansible's order.
    fn password_sources(&self, config: &Config) -> Vec<PasswordSource> {
        let list = config
            .text("ANSIBLE_VAULT_IDENTITY_LIST", "defaults", "vault_identity_list")
            .unwrap_or_default();
        let mut sources: Vec<PasswordSource> = list
            .split(',')
            .map(str::trim)
            .filter(|w| !w.is_empty())
            .map(PasswordSource::parse)
            .collect();
        sources.extend(self.ids.iter().map(|w| PasswordSource::parse(w)));
        sources.extend(self.password_files.iter().map(PasswordSource::with_default_id));
        if let Some(file) =
            config.text("ANSIBLE_VAULT_PASSWORD_FILE", "defaults", "vault_password_file")
        {
            let file =
                config.setting_path("ANSIBLE_VAULT_PASSWORD_FILE", &file).display().to_string();
            sources.push(PasswordSource::with_default_id(file));
        }
        if self.ask
            || config.flag("ANSIBLE_ASK_VAULT_PASS", "defaults", "ask_vault_pass") == Some(true)
        {
            sources.push(PasswordSource::with_default_id("prompt"));
        }
        sources
    }

    /// Reads the passwords for a command that can do without them. It runs no script and shows no
    /// prompt that only `ansible.cfg` asks for, and fails only for the sources in these options.
    fn read_available(
        &self,
        config: &Config,
    ) -> Result<(Vec<language::vault::VaultPassword>, Vec<Diagnostic>), Vec<Diagnostic>> {
        use std::os::unix::fs::PermissionsExt;
        let chosen_by_user = self.password_sources(&Config::default());
        let is_plain_file = |source: &str| {
            expand_home(source)
                .metadata()
                .is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 == 0)
        };
        let mut sources = self.password_sources(config);
        sources.retain(|source| {
            chosen_by_user.contains(source) || !source.is_prompt() && is_plain_file(&source.source)
        });
        let is_optional = self.ids.is_empty() && self.password_files.is_empty() && !self.ask;
        match language::vault::read_passwords(&sources, &super::passwords::prompt_password) {
            Err(warnings) if is_optional => Ok((Vec::new(), warnings)),
            result => result,
        }
    }

    /// Reads the vault passwords. If only some can be read, prints a warning for each of the
    /// others.
    ///
    /// # Errors
    /// Fails if none of the named passwords can be read.
    pub(crate) fn open(&self, config: &Config) -> Result<Arc<Vault>, Vec<Diagnostic>> {
        let (secrets, missing) = match &self.received {
            Some(secrets) => (secrets.clone(), Vec::new()),
            None if language::offline::is_tolerant() => self.read_available(config)?,
            None => language::vault::read_passwords(
                &self.password_sources(config),
                &super::passwords::prompt_password,
            )?,
        };
        for warning in missing {
            eprint(&warning.render_warning(terminal::paint::Paint::stderr().colour));
        }
        let requires_id_match =
            config.flag("ANSIBLE_VAULT_ID_MATCH", "defaults", "vault_id_match").unwrap_or(false);
        Ok(Arc::new(Vault::new(secrets).with_vault_id_match(requires_id_match)))
    }
}

/// Options that select playbooks and tasks.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct PlaybookOptions {
    /// Playbooks to run, in order
    ///
    /// If none is given, `engine` commands look for `site.yaml` or `site.yml` in the current
    /// directory, then next to the inventory.
    #[arg(value_name = "PLAYBOOK")]
    pub(crate) playbooks: Vec<PathBuf>,
    /// Set extra variables from `name=value` pairs, inline YAML or JSON, or `@FILE` (repeatable)
    #[arg(short = 'e', long = "extra-vars", value_name = "VARS")]
    pub(crate) extra_vars: Vec<String>,
    /// Run only tasks that have one of these tags (comma-separated)
    #[arg(short = 't', long = "tags", value_name = "TAGS", value_delimiter = ',')]
    pub(crate) tags: Vec<String>,
    /// Skip tasks that have one of these tags (comma-separated)
    #[arg(long = "skip-tags", value_name = "TAGS", value_delimiter = ',')]
    pub(crate) skip_tags: Vec<String>,
    /// Skip all tasks before the one with this name; `*` and `?` are wildcards
    #[arg(long, value_name = "TASK")]
    pub(crate) start_at_task: Option<String>,
    /// Run notified handlers even on hosts where a task failed
    #[arg(long)]
    pub(crate) force_handlers: bool,
    /// Project name under which hosts record this run
    ///
    /// The default is the name in the repository's `.engine-project` file, or else the repository's
    /// remote URL or directory name, followed by the playbook: `github.com/org/shop/site.yaml`. The
    /// `ansible-*` commands record nothing on hosts.
    #[arg(long, value_name = "NAME", env = "ENGINE_PROJECT")]
    pub(crate) project: Option<String>,
    /// Treat these variables as secrets: redact their values, and values derived from them, in all
    /// output (comma-separated)
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) sensitive: Vec<String>,
}

/// Connection and privilege escalation options.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct ConnectionOptions {
    /// Remote user to log in as
    #[arg(short = 'u', long = "user", value_name = "USER")]
    pub(crate) user: Option<String>,
    /// Run tasks as another user: root, unless `--become-user` is set
    #[arg(short = 'b', long = "become")]
    pub(crate) becomes: bool,
    /// User to run tasks as with `--become` [default: root]
    #[arg(long, value_name = "USER")]
    pub(crate) become_user: Option<String>,
    /// Privilege escalation method: sudo, su, doas, run0 or machinectl [default: sudo]
    #[arg(long, value_name = "METHOD")]
    pub(crate) become_method: Option<String>,
    /// Prompt for the login password
    #[arg(short = 'k', long = "ask-pass")]
    pub(crate) ask_pass: bool,
    /// Read the login password from a file
    #[arg(long, alias = "conn-pass-file", value_name = "FILE")]
    pub(crate) connection_password_file: Option<PathBuf>,
    /// Prompt for the privilege escalation password
    #[arg(short = 'K', long = "ask-become-pass")]
    pub(crate) ask_become_pass: bool,
    /// Read the privilege escalation password from a file
    #[arg(long, alias = "become-pass-file", value_name = "FILE")]
    pub(crate) become_password_file: Option<PathBuf>,
    /// SSH private key to log in with
    #[arg(long = "private-key", alias = "key-file", value_name = "FILE")]
    pub(crate) private_key: Option<String>,
    /// Connection type: ssh, local, socket, bus, docker, podman, kubectl, lxc, lxd, incus or chroot
    /// [default: ssh]
    #[arg(short = 'c', long = "connection", value_name = "TYPE")]
    pub(crate) connection: Option<String>,
    /// Reach hosts through workers connected to this NATS server, such as
    /// `nats://bus.example.org:4222`
    #[arg(long, value_name = "URL", env = "ENGINE_BUS", hide_env_values = true)]
    pub(crate) bus: Option<String>,
    /// Directory containing this machine's bus key and its list of trusted workers [default:
    /// ~/.config/engine/bus]
    #[arg(long, value_name = "DIR", env = "ENGINE_BUS_FOLDER")]
    pub(crate) bus_folder: Option<PathBuf>,
    /// Additional arguments for `ssh`
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true)]
    pub(crate) ssh_common_args: Option<String>,
    /// Additional arguments for `ssh`, placed after `--ssh-common-args`
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true)]
    pub(crate) ssh_extra_args: Option<String>,
    /// Accepted for compatibility with Ansible; files are transferred over the existing SSH
    /// connection
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true, hide = true)]
    pub(crate) scp_extra_args: Option<String>,
    /// Accepted for compatibility with Ansible; files are transferred over the existing SSH
    /// connection
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true, hide = true)]
    pub(crate) sftp_extra_args: Option<String>,
    /// Additional directories to search for modules, separated by colons (repeatable)
    #[arg(short = 'M', long = "module-path", value_name = "DIRS")]
    pub(crate) module_path: Vec<String>,
    /// Connection timeout in seconds [default: 10]
    #[arg(short = 'T', long = "timeout", value_name = "SECONDS")]
    pub(crate) timeout: Option<u64>,
    /// Maximum number of hosts to work on in parallel [default: 50]
    #[arg(short = 'f', long = "forks", value_name = "N")]
    pub(crate) forks: Option<usize>,
    /// Finish each task on all hosts before preparing the next, without batching or caching
    /// (slower) [env: ENGINE_LOCKSTEP]
    #[arg(long)]
    pub(crate) lockstep: bool,
    /// Print more detail: -v lists every task and its changes, -vv adds return values
    #[arg(short = 'v', long = "verbose", action = clap::ArgAction::Count, help_heading = None)]
    pub(crate) verbose: u8,
}

/// The choice between text and JSON.
#[derive(Debug, Args)]
pub(crate) struct TextOrJson {
    /// Output format
    #[arg(long, value_parser = ["text", "json"], default_value = "text")]
    format: String,
}

impl TextOrJson {
    pub(crate) fn is_json(&self) -> bool {
        self.format == "json"
    }
}

/// Options that decide how a plan is made.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct PlanningOptions {
    /// While planning, run all commands in the read-only sandbox, not only the registered ones with
    /// `changed_when: false`, and read the packages that would be installed [env: ENGINE_OBSERVE]
    #[arg(long)]
    pub(crate) observe: bool,
    /// While planning, run no command in the sandbox
    #[arg(long, conflicts_with = "observe")]
    pub(crate) no_observe: bool,
    /// Refuse every change that the plan does not list, even if an earlier command, package or
    /// module has made it necessary [env: ENGINE_STRICT]
    #[arg(long)]
    pub(crate) strict: bool,
}

/// Options that restrict a run to specific hosts or resources.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct TargetOptions {
    /// Restrict the run to a host, or to one resource on a host (repeatable)
    ///
    /// Targeting a resource also includes its parent directory and the handlers it notifies.
    /// Examples: `web-1:/etc/motd`, `web-1:unit nginx.service`.
    #[arg(long, value_name = "HOST[:RESOURCE]", conflicts_with = "limit")]
    pub(crate) target: Vec<String>,
    /// Run only this role, with its dependencies and handlers (repeatable)
    ///
    /// As with `--target`, the other tasks are only planned, so the role can use their results.
    #[arg(long, value_name = "NAME", conflicts_with = "target")]
    role: Vec<String>,
}

impl TargetOptions {
    /// Returns the selection as values of `--target`, which is how a saved plan stores it.
    pub(crate) fn to_targets(&self) -> Vec<String> {
        let of_role = |name| format!("all:{} {name}", run::apply::ROLE_TARGET);
        self.role.iter().map(of_role).chain(self.target.iter().cloned()).collect()
    }
}

/// Options for removing resources that a project no longer declares.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct PruneOptions {
    /// Delete resources that this project created but no longer declares
    ///
    /// Resources that were modified after the project applied them are kept and reported. Cannot be
    /// combined with `--limit`, `--target`, `--tags`, `--skip-tags` or `--start-at-task`.
    #[arg(long)]
    prune: bool,
    /// Maximum number of resources to delete per host
    ///
    /// By default the limit is a third of the host's managed resources, but at least 3 and at
    /// most 10. A tree that keeps most of its files counts as one. Access is counted separately, and
    /// above 100, N covers it only with `--prune-only`. The limit is checked before the first change.
    #[arg(long, value_name = "N", requires = "prune")]
    prune_max: Option<usize>,
    /// Also uninstall packages when pruning
    #[arg(long, requires = "prune")]
    prune_packages: bool,
    /// Prune only these resources, such as `SSH key *`; `*` and `?` are wildcards (repeatable)
    #[arg(long, value_name = "KIND NAME", requires = "prune")]
    prune_only: Vec<ResourcePattern>,
    /// Keep these resources, such as `* /srv/releases/*` (repeatable)
    #[arg(long, value_name = "KIND NAME", requires = "prune")]
    prune_except: Vec<ResourcePattern>,
}

impl PruneOptions {
    /// Returns the pruning settings, or `None` without `--prune`.
    pub(crate) fn to_settings(&self) -> Option<PruneSettings> {
        self.prune.then(|| PruneSettings {
            most: self.prune_max,
            packages: self.prune_packages,
            reviewed: None,
        })
    }

    pub(crate) fn selection(&self) -> PruneSelection {
        PruneSelection { only: self.prune_only.clone(), except: self.prune_except.clone() }
    }

    /// Returns the pruning options that a plan was saved with, except for the selection.
    pub(crate) fn from_saved(command: &plan::document::PlanOptions) -> PruneOptions {
        PruneOptions {
            prune: command.prune,
            prune_max: command.prune_max,
            prune_packages: command.prune_packages,
            ..PruneOptions::default()
        }
    }

    /// Copies the pruning options into the command line of a saved plan.
    pub(crate) fn save_to(&self, command: &mut plan::document::PlanOptions) {
        (command.prune, command.prune_max, command.prune_packages) =
            (self.prune, self.prune_max, self.prune_packages);
    }
}

/// Profiling options.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct ProfileOptions {
    /// Print a timing profile to stderr, or with `=FILE` write a trace file for a browser's trace
    /// viewer
    #[arg(long, value_name = "FILE", num_args = 0..=1, require_equals = true)]
    profile: Option<Option<PathBuf>>,
}

impl ProfileOptions {
    /// Returns the observer that records timings relative to `since`, or `None` without
    /// `--profile`.
    pub(crate) fn profiler(&self, since: std::time::Instant) -> Option<Arc<Profiler>> {
        self.profile.as_ref().map(|_| Arc::new(Profiler::new(since)))
    }

    /// Returns these options if `enabled` is true, and otherwise options without profiling.
    pub(crate) fn only_if(&self, enabled: bool) -> ProfileOptions {
        if enabled { self.clone() } else { ProfileOptions::default() }
    }

    /// Prints a run's profile to stderr, or writes it as a trace to the `--profile` file. Does
    /// nothing without a profiler.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub(crate) fn print_profile(
        &self,
        profiler: Option<&Profiler>,
        run: &run::apply::Run,
    ) -> Result<(), Vec<Diagnostic>> {
        let Some(profile) = profiler.map(|profiler| profiler.profile(&run.remotes.timings()))
        else {
            return Ok(());
        };
        let Some(Some(file)) = &self.profile else {
            eprint(&profile.render_text(terminal::paint::Paint::stderr()));
            return Ok(());
        };
        language::files::write::write_public(file, profile.to_trace_json().as_bytes()).map_err(
            |error| {
                let failed = Diagnostic::new(
                    language::diagnostic::Kind::System,
                    format!("cannot write the profile to {}", file.display()),
                );
                vec![failed.note(error.to_string())]
            },
        )
    }
}
