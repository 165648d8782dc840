//! `install` with `ansible-galaxy` semantics: installed packages are kept if they satisfy the
//! requirement, and an existing lock file is updated.

use super::requirements::{
    InstallerOptions, ServerOptions, SignatureOptions, read_requirements_files,
};
use crate::cli::exit::CommandResult;
use galaxy::install::Outcome;
use galaxy::lock::Lock;
use galaxy::requirements::{Kind, Requirement, parse_argument};
use galaxy::{InstallResult, Installer};
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind as ErrorKind};
use std::path::{Path, PathBuf};
use terminal::escape::escape_single_line;
use terminal::output::{eprint, print};
use terminal::paint::Paint;

/// Options shared by `role install` and `collection install`.
#[derive(Debug, Clone, clap::Args)]
struct InstallFlags {
    /// Reinstall even if already installed, overwriting local edits
    #[arg(short = 'f', long)]
    force: bool,
    /// Same as `--force`, which also reinstalls dependencies
    #[arg(long, conflicts_with = "no_deps")]
    force_with_deps: bool,
    /// Skip dependencies
    #[arg(short = 'n', long)]
    no_deps: bool,
    /// Continue with the remaining roles or collections if one fails to install
    #[arg(short = 'i', long)]
    ignore_errors: bool,
    #[command(flatten)]
    servers: ServerOptions,
}

/// `ansible-galaxy role install`.
#[derive(Debug, clap::Args)]
pub(super) struct Roles {
    /// Roles, each given as `namespace.name`, a URL or an archive, optionally followed by
    /// `,VERSION` and `,NAME`
    #[arg(value_name = "ROLE", conflicts_with = "file")]
    names: Vec<String>,
    /// Read the list from a requirements file
    #[arg(short = 'r', long = "role-file", alias = "requirements-file", value_name = "FILE")]
    file: Option<PathBuf>,
    /// Directory to install roles into; collections in the requirements file are then skipped
    #[arg(short = 'p', long, value_name = "DIR")]
    roles_path: Option<PathBuf>,
    /// Accepted for compatibility with Ansible; version control metadata is never installed
    #[arg(short = 'g', long)]
    keep_scm_meta: bool,
    #[command(flatten)]
    common: InstallFlags,
}

/// `ansible-galaxy collection install`.
#[derive(Debug, clap::Args)]
pub(super) struct Collections {
    /// Collections, each given as `namespace.name[:VERSION_RANGE]`, a URL, an archive or a
    /// directory
    #[arg(value_name = "COLLECTION", conflicts_with = "file")]
    names: Vec<String>,
    /// Read the list from a requirements file
    #[arg(short = 'r', long = "requirements-file", value_name = "FILE")]
    file: Option<PathBuf>,
    /// Directory to install collections into
    #[arg(short = 'p', long, value_name = "DIR")]
    collections_path: Option<PathBuf>,
    /// Allow pre-release versions
    #[arg(long)]
    pre: bool,
    /// Upgrade installed collections to the newest allowed versions
    #[arg(short = 'U', long)]
    upgrade: bool,
    /// Do not contact Galaxy servers, for example when installing from local archives or
    /// directories
    #[arg(long)]
    offline: bool,
    /// Accepted for compatibility with Ansible; server responses are never cached
    #[arg(long)]
    no_cache: bool,
    /// Accepted for compatibility with Ansible; has no effect
    #[arg(long)]
    clear_response_cache: bool,
    /// URL of an additional signature to verify the collection with (repeatable)
    #[arg(long = "signature", value_name = "URL")]
    more_signatures: Vec<String>,
    #[command(flatten)]
    signatures: SignatureOptions,
    #[command(flatten)]
    common: InstallFlags,
}

impl InstallFlags {
    /// Converts these flags to installer options.
    fn installer_options(&self) -> InstallerOptions {
        InstallerOptions {
            servers: self.servers.clone(),
            force: self.force || self.force_with_deps,
            no_dependencies: self.no_deps,
            keeps_installed: true,
            ..InstallerOptions::default()
        }
    }
}

impl Roles {
    /// Installs the roles. `is_implicit_role` is true if the word `role` was omitted, in which case
    /// the collections in a requirements file are also installed unless `--roles-path` is given.
    pub(super) fn run(&self, is_implicit_role: bool) -> CommandResult {
        let (mut requirements, lock) =
            read_requirements(Kind::Role, &self.names, self.file.as_deref())?;
        if !is_implicit_role || self.roles_path.is_some() {
            let total_count = requirements.len();
            requirements.retain(|requirement| requirement.kind == Kind::Role);
            if requirements.len() < total_count && is_implicit_role {
                eprint(
                    "[WARNING]: skipping the collections in the requirements file, because --roles-path applies only to roles\n",
                );
            }
        }
        let installer_options = InstallerOptions {
            roles_path: self.roles_path.clone(),
            ..self.common.installer_options()
        };
        install(&installer_options, requirements, lock.as_deref(), self.common.ignore_errors)
    }
}

impl Collections {
    pub(super) fn run(&self) -> CommandResult {
        let (mut requirements, lock) =
            read_requirements(Kind::Collection, &self.names, self.file.as_deref())?;
        requirements.retain(|requirement| requirement.kind == Kind::Collection);
        requirements.iter_mut().for_each(|requirement| {
            requirement.signatures.extend(self.more_signatures.iter().cloned())
        });
        let installer_options = InstallerOptions {
            collections_path: self.collections_path.clone(),
            signatures: self.signatures.clone(),
            allow_prereleases: self.pre,
            upgrade: self.upgrade,
            is_offline: self.offline,
            ..self.common.installer_options()
        };
        install(&installer_options, requirements, lock.as_deref(), self.common.ignore_errors)
    }
}

/// Returns the requirements, and the path of the requirements file's lock file if it exists.
pub(super) fn read_requirements(
    kind: Kind,
    names: &[String],
    file: Option<&Path>,
) -> Result<(Vec<Requirement>, Option<PathBuf>), Vec<Diagnostic>> {
    if let Some(file) = file {
        let (requirements, lock) = read_requirements_files(&[file.to_path_buf()])?;
        return Ok((requirements, Some(lock).filter(|lock| lock.is_file())));
    }
    if names.is_empty() {
        let error =
            Diagnostic::new(ErrorKind::Usage, format!("no {} was specified", kind.as_str()));
        return Err(vec![error.hint("pass names, or a requirements file with `-r FILE`")]);
    }
    Ok((names.iter().map(|name| parse_argument(kind, name)).collect::<Result<_, _>>()?, None))
}

/// Installs the requirements, prints the outcome, and updates the lock file if there is one. With
/// `ignore_errors`, each requirement is installed separately and failures become warnings.
fn install(
    installer_options: &InstallerOptions,
    requirements: Vec<Requirement>,
    lock: Option<&Path>,
    ignore_errors: bool,
) -> CommandResult {
    let existing_lock = lock.map(Lock::read).transpose()?.flatten();
    let requested_kinds = [Kind::Role, Kind::Collection]
        .map(|kind| requirements.iter().any(|requirement| requirement.kind == kind));
    let installer_options = InstallerOptions {
        keeps_installed: existing_lock.is_none(),
        lock: existing_lock.clone(),
        ..installer_options.clone()
    };
    let batches: Vec<Vec<Requirement>> = if ignore_errors {
        requirements.into_iter().map(|requirement| vec![requirement]).collect()
    } else {
        vec![requirements]
    };
    installer_options.with_installer(|installer| {
        let (mut all, mut has_failed) = (Vec::new(), false);
        for batch in batches {
            match install_together(installer, &batch) {
                Ok(results) => all.extend(results),
                Err(errors) if ignore_errors => {
                    errors
                        .iter()
                        .for_each(|error| eprint(&error.render_warning(Paint::stderr().colour)));
                    has_failed = true;
                }
                Err(errors) => return Err(errors),
            }
        }
        print(&install_report(&all, requested_kinds, has_failed));
        if let (Some(path), Some(existing_lock)) = (lock, existing_lock) {
            let mut after = Lock::of(all.iter().map(|result| &result.package));
            // Keep the lock entries of a kind that was not requested. After a failure, also keep
            // the old entries, so that failed packages and their dependencies stay pinned.
            for (installed, before, was_requested) in [
                (&mut after.roles, existing_lock.roles, requested_kinds[0]),
                (&mut after.collections, existing_lock.collections, requested_kinds[1]),
            ] {
                if has_failed || !was_requested {
                    let unchanged_entries: Vec<_> = before
                        .into_iter()
                        .filter(|old| installed.iter().all(|new| new.name != old.name))
                        .collect();
                    installed.extend(unchanged_entries);
                    installed.sort_by(|a, b| a.name.cmp(&b.name));
                }
            }
            after.write(path)?;
        }
        Ok(EXIT_DONE)
    })
}

/// Resolves, downloads and installs these requirements together.
fn install_together(
    installer: &Installer<'_>,
    requirements: &[Requirement],
) -> Result<Vec<InstallResult>, Vec<Diagnostic>> {
    let mut packages = installer.resolve(requirements)?;
    installer.fetch_missing(&mut packages, requirements)?;
    installer.install(packages)
}

/// Formats the outcome in the wording of `ansible-galaxy`, which other tools parse. The flags
/// indicate whether roles and collections were requested.
fn install_report(
    all: &[InstallResult],
    [roles, collections]: [bool; 2],
    has_failed: bool,
) -> String {
    let mut text = String::new();
    let results_of_kind = |kind: Kind| all.iter().filter(move |result| result.package.kind == kind);
    if roles {
        text.push_str("Starting galaxy role install process\n");
        for result in results_of_kind(Kind::Role) {
            let version = result
                .package
                .locked
                .version
                .as_deref()
                .map(|version| format!(" ({})", escape_single_line(version)))
                .unwrap_or_default();
            let status_text = if result.outcome == Outcome::Kept {
                "is already installed, skipping."
            } else {
                "was installed successfully"
            };
            text.push_str(&format!(
                "- {}{version} {status_text}\n",
                escape_single_line(&result.package.locked.name)
            ));
        }
    }
    if collections {
        text.push_str("Starting galaxy collection install process\n");
        let newly_installed: Vec<&InstallResult> = results_of_kind(Kind::Collection)
            .filter(|result| result.outcome != Outcome::Kept)
            .collect();
        if newly_installed.is_empty() && !has_failed {
            text.push_str("Nothing to do. All requested collections are already installed. If you want to reinstall them, consider using `--force`.\n");
        }
        for result in newly_installed {
            let version = result.package.locked.version.as_deref().unwrap_or("*");
            text.push_str(&format!(
                "{}:{} was installed successfully\n",
                escape_single_line(&result.package.locked.name),
                escape_single_line(version)
            ));
        }
    }
    text
}
