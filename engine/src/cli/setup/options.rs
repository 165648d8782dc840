//! Options that several commands share, by Ansible's names.

use super::config::Config;
use crate::apply::Prune;
use crate::error::Diagnostic;
use crate::report::output::tell;
use crate::report::profile::Profiler;
use crate::vault::{Vault, Wanted};
use clap::Args;
use std::path::PathBuf;
use std::sync::Arc;

/// Which hosts.
#[derive(Debug, Args, Clone)]
pub(crate) struct InventoryOptions {
    /// Inventory: a file, a folder, a script, the folder of a Vagrantfile, or a comma list of hosts; may be given several times
    #[arg(short = 'i', long = "inventory", alias = "inventory-file", value_name = "INVENTORY")]
    pub(crate) inventory: Vec<String>,
    /// Only these hosts: a pattern, or @FILE
    #[arg(short = 'l', long = "limit", alias = "subset", value_name = "PATTERN")]
    pub(crate) limit: Option<String>,
    /// What opens encrypted files and values.
    #[command(flatten)]
    pub(crate) vault: VaultOptions,
    /// Whether inventories that cannot be read are left out, as Ansible's programs do.
    #[arg(skip)]
    pub(crate) lenient: bool,
}

/// Passwords of encrypted files and values.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct VaultOptions {
    /// Vault password: a file that holds it, or a program that prints it; may be given several times
    #[arg(long = "vault-password-file", alias = "vault-pass-file", value_name = "FILE")]
    pub(crate) password_files: Vec<String>,
    /// Vault id and its password: a file, a program, or `prompt`; may be given several times
    #[arg(long = "vault-id", value_name = "[ID@]SOURCE")]
    pub(crate) ids: Vec<String>,
    /// Ask for the vault password
    #[arg(short = 'J', long = "ask-vault-pass", alias = "ask-vault-password")]
    pub(crate) ask: bool,
}

impl VaultOptions {
    /// The passwords that the configuration and these options name, in Ansible's order.
    fn wanted(&self, config: &Config) -> Vec<Wanted> {
        let list = config.text("ANSIBLE_VAULT_IDENTITY_LIST", "defaults", "vault_identity_list").unwrap_or_default();
        let mut wanted: Vec<Wanted> = list.split(',').map(str::trim).filter(|w| !w.is_empty()).map(Wanted::parse).collect();
        wanted.extend(self.ids.iter().map(|w| Wanted::parse(w)));
        wanted.extend(self.password_files.iter().map(Wanted::unnamed));
        let from_environment = std::env::var("ANSIBLE_VAULT_PASSWORD_FILE").is_ok_and(|v| !v.is_empty());
        if let Some(file) = config.text("ANSIBLE_VAULT_PASSWORD_FILE", "defaults", "vault_password_file") {
            let file = if from_environment { file } else { config.path(&file).display().to_string() };
            wanted.push(Wanted::unnamed(file));
        }
        if self.ask || config.flag("ANSIBLE_ASK_VAULT_PASS", "defaults", "ask_vault_pass") == Some(true) {
            wanted.push(Wanted::unnamed("prompt"));
        }
        wanted
    }

    /// Reads the passwords; says on standard error which could not be had while others could.
    ///
    /// # Errors
    /// When none of those named could be had.
    pub(crate) fn open(&self, config: &Config) -> Result<Arc<Vault>, Vec<Diagnostic>> {
        let (secrets, missing) = crate::vault::collect(&self.wanted(config), &super::passwords::ask)?;
        for warning in missing {
            tell(&warning.render_warning(crate::report::paint::Paint::stderr().colour));
        }
        let only_own = config.flag("ANSIBLE_VAULT_ID_MATCH", "defaults", "vault_id_match").unwrap_or(false);
        Ok(Arc::new(Vault::new(secrets).only_own(only_own)))
    }
}

/// What to run.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct PlaybookOptions {
    /// Playbooks, in order; without any, `site.yaml` here or beside the inventory
    #[arg(value_name = "PLAYBOOK")]
    pub(crate) playbooks: Vec<PathBuf>,
    /// Extra variables: name=value, YAML or JSON, or @FILE
    #[arg(short = 'e', long = "extra-vars", value_name = "VARS")]
    pub(crate) extra_vars: Vec<String>,
    /// Only tasks with one of these tags
    #[arg(short = 't', long = "tags", value_name = "TAGS", value_delimiter = ',')]
    pub(crate) tags: Vec<String>,
    /// No tasks with one of these tags
    #[arg(long = "skip-tags", value_name = "TAGS", value_delimiter = ',')]
    pub(crate) skip_tags: Vec<String>,
    /// Leave out what stands before the task of this name (`*` and `?` stand for any letters)
    #[arg(long, value_name = "TASK")]
    pub(crate) start_at_task: Option<String>,
    /// Run handlers even if a task failed
    #[arg(long)]
    pub(crate) force_handlers: bool,
    /// What hosts call the project whose playbooks these are; else what `.engine-project` in its repository says, or the repository's address,
    /// with the playbook: `github.com/org/shop/site.yaml`
    #[arg(long, value_name = "NAME", env = "ENGINE_PROJECT")]
    pub(crate) project: Option<String>,
    /// Variables that are secrets: nothing shows what they hold, nor what is made of them; separated by commas
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) sensitive: Vec<String>,
}

/// How hosts are reached.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct ConnectionOptions {
    /// User to log in as
    #[arg(short = 'u', long = "user", value_name = "USER")]
    pub(crate) user: Option<String>,
    /// Become another user on the hosts (root unless said otherwise)
    #[arg(short = 'b', long = "become")]
    pub(crate) becomes: bool,
    /// User to become
    #[arg(long, value_name = "USER")]
    pub(crate) become_user: Option<String>,
    /// How to become it: sudo, su or doas
    #[arg(long, value_name = "METHOD")]
    pub(crate) become_method: Option<String>,
    /// Ask for the password that logging in needs
    #[arg(short = 'k', long = "ask-pass")]
    pub(crate) ask_pass: bool,
    /// File that holds the password that logging in needs
    #[arg(long, alias = "conn-pass-file", value_name = "FILE")]
    pub(crate) connection_password_file: Option<PathBuf>,
    /// Ask for the password that becoming needs
    #[arg(short = 'K', long = "ask-become-pass")]
    pub(crate) ask_become_pass: bool,
    /// File that holds the password that becoming needs
    #[arg(long, alias = "become-pass-file", value_name = "FILE")]
    pub(crate) become_password_file: Option<PathBuf>,
    /// Private key to log in with
    #[arg(long = "private-key", alias = "key-file", value_name = "FILE")]
    pub(crate) private_key: Option<String>,
    /// Connection: ssh or local
    #[arg(short = 'c', long = "connection", value_name = "KIND")]
    pub(crate) connection: Option<String>,
    /// Where a NATS server is, over whose bus workers reach the hosts: `nats://bus.example.org:4222`
    #[arg(long, value_name = "URL", env = "ENGINE_BUS", hide_env_values = true)]
    pub(crate) bus: Option<String>,
    /// Folder with this machine's key for the bus and the workers that it trusts
    #[arg(long, value_name = "FOLDER", env = "ENGINE_BUS_FOLDER")]
    pub(crate) bus_folder: Option<PathBuf>,
    /// More arguments for ssh
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true)]
    pub(crate) ssh_common_args: Option<String>,
    /// More arguments for ssh, after all others
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true)]
    pub(crate) ssh_extra_args: Option<String>,
    /// Accepted; files travel over the one connection of ssh
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true, hide = true)]
    pub(crate) scp_extra_args: Option<String>,
    /// Accepted; files travel over the one connection of ssh
    #[arg(long, value_name = "ARGS", allow_hyphen_values = true, hide = true)]
    pub(crate) sftp_extra_args: Option<String>,
    /// Folders of more modules, separated by colons
    #[arg(short = 'M', long = "module-path", value_name = "FOLDERS")]
    pub(crate) module_path: Vec<String>,
    /// Seconds to wait for a connection
    #[arg(short = 'T', long = "timeout", value_name = "SECONDS")]
    pub(crate) timeout: Option<u64>,
    /// How many hosts act at a time
    #[arg(short = 'f', long = "forks", value_name = "N")]
    pub(crate) forks: Option<usize>,
    /// Say more: -v changes, -vv results
    #[arg(short = 'v', long = "verbose", action = clap::ArgAction::Count)]
    pub(crate) verbose: u8,
}

/// What of hosts a run is for.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct TargetOptions {
    /// Only this host, or only this resource of it, with the directory it stands in and the handlers it notifies: `web-1:/etc/motd`,
    /// `web-1:unit nginx.service`; may be given several times
    #[arg(long, value_name = "HOST[:RESOURCE]", conflicts_with = "limit")]
    pub(crate) target: Vec<String>,
}

/// Whether what a project no longer declares goes.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct PruneOptions {
    /// Remove what this project made on the hosts and no longer declares; what was changed since is kept and named
    #[arg(long)]
    prune: bool,
    /// How many resources of a host may go; otherwise 10, and no more than a third of them
    #[arg(long, value_name = "N", requires = "prune")]
    prune_max: Option<usize>,
    /// Remove packages too
    #[arg(long, requires = "prune")]
    prune_packages: bool,
}

impl PruneOptions {
    /// Returns the pruning settings, or `None` without `--prune`.
    pub(crate) fn asked(&self) -> Option<Prune> {
        self.prune.then(|| Prune { most: self.prune_max, packages: self.prune_packages, reviewed: None })
    }

    /// Returns the pruning options that a plan was saved with.
    pub(crate) fn of(command: &crate::plan::saved::Command) -> PruneOptions {
        PruneOptions { prune: command.prune, prune_max: command.prune_max, prune_packages: command.prune_packages }
    }

    /// Copies the pruning options into the command line of a saved plan.
    pub(crate) fn save(&self, command: &mut crate::plan::saved::Command) {
        (command.prune, command.prune_max, command.prune_packages) = (self.prune, self.prune_max, self.prune_packages);
    }
}

/// Whether to tell where the time went.
#[derive(Debug, Args, Clone, Default)]
pub(crate) struct ProfileOptions {
    /// Tell where the time went, on standard error; with a file, write a trace there that trace viewers of browsers open
    #[arg(long, value_name = "FILE", num_args = 0..=1, require_equals = true)]
    profile: Option<Option<PathBuf>>,
}

impl ProfileOptions {
    /// Returns the observer that records timings, counted from `since`, or `None` without `--profile`.
    pub(crate) fn profiler(&self, since: std::time::Instant) -> Option<Arc<Profiler>> {
        self.profile.as_ref().map(|_| Arc::new(Profiler::new(since)))
    }

    /// Returns these options if `now` is true, and otherwise options without profiling.
    pub(crate) fn only_if(&self, now: bool) -> ProfileOptions {
        if now { self.clone() } else { ProfileOptions::default() }
    }

    /// Prints a run's profile to stderr, or writes it as a trace to the file of `--profile`. Does nothing without a profiler.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub(crate) fn tell(&self, profiler: Option<&Profiler>, run: &crate::apply::Run) -> Result<(), Vec<Diagnostic>> {
        let Some(profile) = profiler.map(|profiler| profiler.profile(&run.remotes.timings())) else { return Ok(()) };
        let Some(Some(file)) = &self.profile else {
            tell(&profile.text(crate::report::paint::Paint::stderr()));
            return Ok(());
        };
        crate::source::written::shared(file, profile.trace().as_bytes()).map_err(|error| {
            let failed = Diagnostic::new(crate::error::Kind::System, format!("cannot write the profile to {}", file.display()));
            vec![failed.note(error.to_string())]
        })
    }
}
