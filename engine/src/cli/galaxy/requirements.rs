//! `engine install`: installs the contents of `requirements.yml` reproducibly, using a lock file.

use super::python::PythonPackages;
use crate::cli::exit::CommandResult;
use crate::cli::setup::config::Config;
use galaxy::api::Api;
use galaxy::cache::Cache;
use galaxy::install::{InstallPaths, Outcome, find_installed};
use galaxy::lock::{Lock, read_python_packages};
use galaxy::manifest::SignaturePolicy;
use galaxy::package::Package;
use galaxy::python::imports_ansible;
use galaxy::requirements::{self, Addition, Kind, Requirement};
use galaxy::{InstallResult, Installer, servers};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind as ErrorKind};
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use terminal::escape::escape_single_line;
use terminal::output::{eprint, print};
use terminal::paint::Paint;
use terminal::prompt::ProgressTarget;

/// Install the roles and collections listed in `requirements.yml`.
///
/// Any names are added to that file first. The installed versions are recorded in `requirements.lock`,
/// next to it.
/// Commit the lock file so that everyone installs the same versions, and use `--upgrade` to update
/// them.
#[derive(Debug, clap::Args)]
pub(crate) struct Install {
    /// Collections to add to the requirements file, each given as `namespace.name[:VERSIONS]`, a URL
    /// or a path
    #[arg(value_name = "NAME", conflicts_with = "locked")]
    names: Vec<String>,
    /// Add roles instead, each optionally followed by `,VERSION` and `,NAME`
    #[arg(long, requires = "names")]
    role: bool,
    /// Requirements file to read (repeatable) [default: `requirements.yml` in the current
    /// directory, `roles/` and `collections/`]
    #[arg(short = 'r', long = "requirements", value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Install exactly the locked versions, and fail if the lock file is missing or incomplete (for
    /// CI)
    #[arg(long, conflicts_with = "upgrade")]
    locked: bool,
    /// Upgrade to the newest allowed versions and update the lock file
    #[arg(short = 'U', long)]
    upgrade: bool,
    /// Show what would be installed, without installing it
    #[arg(short = 'C', long)]
    check: bool,
    /// Reinstall everything, overwriting local edits
    #[arg(short = 'f', long)]
    force: bool,
    /// Directory to install roles into, instead of the configured one
    #[arg(long, value_name = "DIR")]
    roles_path: Option<PathBuf>,
    /// Directory to install collections into, instead of the configured one
    #[arg(long, value_name = "DIR")]
    collections_path: Option<PathBuf>,
    /// Allow pre-release versions
    #[arg(long)]
    pre: bool,
    #[command(flatten)]
    servers: ServerOptions,
    #[command(flatten)]
    signatures: SignatureOptions,
}

/// Options for connecting to a Galaxy server.
#[derive(Debug, Clone, Default, clap::Args)]
pub(crate) struct ServerOptions {
    /// Galaxy server to use: a URL, or a name from `server_list` in `ansible.cfg`
    #[arg(short = 's', long, value_name = "SERVER")]
    server: Option<String>,
    /// API token for the Galaxy server
    #[arg(long, alias = "api-key", value_name = "TOKEN")]
    token: Option<String>,
    /// Do not verify TLS certificates (insecure)
    #[arg(short = 'c', long)]
    ignore_certs: bool,
    /// Seconds to wait for a server response [default: 60]
    #[arg(long, value_name = "SECONDS")]
    timeout: Option<u64>,
}

impl ServerOptions {
    /// Returns the servers to query, in order.
    pub(crate) fn clients(&self, config: &Config) -> Result<Vec<Arc<Api>>, Vec<Diagnostic>> {
        let options = servers::Options {
            server: self.server.clone(),
            token: self.token.clone(),
            ignore_certs: self.ignore_certs,
            timeout: self.timeout,
        };
        let setting =
            |variable: &str, section: &str, key: &str| config.text(variable, section, key);
        Ok(servers::from_config(&setting, &options)?
            .into_iter()
            .map(|server| Arc::new(Api::new(server)))
            .collect())
    }
}

/// Options for verifying collection signatures.
#[derive(Debug, Clone, Default, clap::Args)]
pub(crate) struct SignatureOptions {
    /// GnuPG keyring of trusted signing keys; signatures are verified only if a keyring is set
    #[arg(long, value_name = "FILE")]
    keyring: Option<PathBuf>,
    /// Do not verify collection signatures (insecure)
    #[arg(long)]
    disable_gpg_verify: bool,
    /// Number of valid signatures required, or `all` [default: 1]
    ///
    /// A collection with no signatures is accepted unless the value starts with `+`, as in `+1` or
    /// `+all`.
    #[arg(long, value_name = "COUNT", allow_hyphen_values = true)]
    required_valid_signature_count: Option<String>,
    /// GnuPG error status to ignore when verifying signatures, such as EXPKEYSIG (repeatable)
    #[arg(
        long = "ignore-signature-status-code",
        alias = "ignore-signature-status-codes",
        value_name = "CODE"
    )]
    ignored: Vec<String>,
}

impl SignatureOptions {
    /// Returns the signature policy from the options and the configuration, or `None` if there is
    /// no keyring or verification is disabled.
    fn policy(&self, config: &Config) -> Result<Option<SignaturePolicy>, Vec<Diagnostic>> {
        let configured =
            config.paths("ANSIBLE_GALAXY_GPG_KEYRING", "galaxy", "gpg_keyring").into_iter().next();
        let disabled = self.disable_gpg_verify
            || config.flag("ANSIBLE_GALAXY_DISABLE_GPG_VERIFY", "galaxy", "disable_gpg_verify")
                == Some(true);
        let Some(keyring) = self.keyring.clone().or(configured).filter(|_| !disabled) else {
            return Ok(None);
        };
        // GnuPG would resolve a bare file name against its home directory.
        let keyring = std::path::absolute(&keyring).unwrap_or(keyring);
        let count = (
            "ANSIBLE_GALAXY_REQUIRED_VALID_SIGNATURE_COUNT",
            "galaxy",
            "required_valid_signature_count",
        );
        let count = self
            .required_valid_signature_count
            .clone()
            .or_else(|| config.text(count.0, count.1, count.2));
        let (required, strict) = SignaturePolicy::parse_count(count.as_deref().unwrap_or("1"))?;
        let configured = config.list(
            "ANSIBLE_GALAXY_IGNORE_SIGNATURE_STATUS_CODES",
            "galaxy",
            "ignore_signature_status_codes",
        );
        let ignored = if self.ignored.is_empty() { configured } else { self.ignored.clone() };
        Ok(Some(SignaturePolicy { keyring, required, strict, ignored }))
    }
}

/// Installer options shared by `ansible-galaxy` and `engine install`.
#[derive(Debug, Clone, Default)]
pub(crate) struct InstallerOptions {
    pub(crate) servers: ServerOptions,
    pub(crate) signatures: SignatureOptions,
    pub(crate) roles_path: Option<PathBuf>,
    pub(crate) collections_path: Option<PathBuf>,
    pub(crate) lock: Option<Lock>,
    pub(crate) upgrade: bool,
    pub(crate) keeps_installed: bool,
    pub(crate) allow_prereleases: bool,
    pub(crate) no_dependencies: bool,
    pub(crate) force: bool,
    pub(crate) is_offline: bool,
}

impl InstallerOptions {
    /// Builds an installer and passes it to `action`, showing progress on stderr.
    pub(crate) fn with_installer<T>(
        self,
        action: impl FnOnce(&Installer<'_>) -> Result<T, Vec<Diagnostic>>,
    ) -> Result<T, Vec<Diagnostic>> {
        let config = Config::read();
        config.check_engine_section()?;
        let places = install_directories(&config, self.roles_path, self.collections_path);
        let progress = Progress::new();
        let on_download = |name: &str| progress.report_download(name);
        let mismatch = (
            "ANSIBLE_COLLECTIONS_ON_ANSIBLE_VERSION_MISMATCH",
            "defaults",
            "collections_on_ansible_version_mismatch",
        );
        let mismatch = config.text(mismatch.0, mismatch.1, mismatch.2);
        let installer = Installer {
            servers: self.servers.clients(&config)?,
            places,
            cache: Cache::of_user(),
            lock: self.lock,
            upgrade: self.upgrade,
            keeps_installed: self.keeps_installed,
            previews: self.allow_prereleases,
            no_dependencies: self.no_dependencies,
            force: self.force,
            is_offline: self.is_offline,
            any_ansible: mismatch.as_deref() == Some("ignore"),
            signatures: self.signatures.policy(&config)?,
            progress: &on_download,
            warnings: Mutex::default(),
        };
        let result = action(&installer);
        progress.end();
        let warnings = installer.warnings.into_inner().unwrap_or_else(PoisonError::into_inner);
        warnings.iter().for_each(|warning| eprint(&warning.render_warning(Paint::stderr().colour)));
        result
    }
}

/// Returns the role and collection directories. Command-line options override the configuration.
pub(crate) fn install_directories(
    config: &Config,
    roles: Option<PathBuf>,
    collections: Option<PathBuf>,
) -> InstallPaths {
    let or_defaults = |configured: Vec<PathBuf>, defaults: &[&str]| {
        if !configured.is_empty() {
            return configured;
        }
        // Without a home directory, `~` would be taken as a literal directory name.
        defaults
            .iter()
            .map(|path| config.resolve_path(path))
            .filter(|path| !path.starts_with("~"))
            .collect()
    };
    let configured = config.paths("ANSIBLE_ROLES_PATH", "defaults", "roles_path");
    InstallPaths {
        roles: roles
            .map_or_else(|| or_defaults(configured, playbook::ROLES_PATH), |path| vec![path]),
        collections: collections.map_or_else(
            || {
                or_defaults(
                    config.collections_path(),
                    &["~/.ansible/collections", "/usr/share/ansible/collections"],
                )
            },
            |path| vec![path],
        ),
    }
}

/// Reads requirements files. Returns their requirements and the path of their lock file.
pub(crate) fn read_requirements_files(
    files: &[PathBuf],
) -> Result<(Vec<Requirement>, PathBuf), Vec<Diagnostic>> {
    let found =
        if files.is_empty() { requirements::default_files(Path::new("")) } else { files.to_vec() };
    let Some(first) = found.first() else {
        let error = Diagnostic::new(
            ErrorKind::Usage,
            "there is no `requirements.yml` here, in `roles` or in `collections`",
        );
        return Err(vec![error.hint(
            "pass the file with `-r FILE`, or add a collection with `engine install NAME`",
        )]);
    };
    let mut all_requirements = Vec::new();
    for file in &found {
        let (file_requirements, warnings) = requirements::read(file)?;
        warnings.iter().for_each(|warning| eprint(&warning.render_warning(Paint::stderr().colour)));
        all_requirements.extend(file_requirements);
    }
    Ok((all_requirements, first.with_extension("lock")))
}

impl Install {
    pub(crate) fn run(&self) -> CommandResult {
        let has_python_code = imports_ansible(Path::new("."));
        let has_no_requirements_file =
            self.files.is_empty() && requirements::default_files(Path::new("")).is_empty();
        let needs_no_file = has_python_code || !self.names.is_empty();
        let (mut required, path) = if has_no_requirements_file && needs_no_file {
            (Vec::new(), PathBuf::from("requirements.lock"))
        } else {
            read_requirements_files(&self.files)?
        };
        let addition = self.addition(&required)?;
        required.extend(addition.iter().flat_map(|it| it.requirements.iter().cloned()));
        let lock = Lock::read(&path)?;
        let python =
            PythonPackages { locked: read_python_packages(&path)?, only_locked: self.locked };
        if self.locked {
            let missing = match &lock {
                Some(lock) => lock
                    .entries_satisfying(&required, self.pre)
                    .err()
                    .map(|what| format!("`{}` does not list the {what}", path.display())),
                None => Some(format!("there is no `{}`", path.display())),
            };
            if let Some(missing) = missing {
                let error = Diagnostic::input(missing)
                    .note("`--locked` installs only the versions in the lock file");
                return Err(vec![error.hint(
                    "run `engine install` on your development machine, and commit the lock file",
                )]);
            }
        }
        let before = lock.clone().unwrap_or_default();
        let installer_options = InstallerOptions {
            servers: self.servers.clone(),
            signatures: self.signatures.clone(),
            roles_path: self.roles_path.clone(),
            collections_path: self.collections_path.clone(),
            lock,
            upgrade: self.upgrade,
            allow_prereleases: self.pre,
            force: self.force,
            ..InstallerOptions::default()
        };
        installer_options.with_installer(|installer| {
            let mut packages =
                installer.resolve(&required).map_err(|error| self.suggest_role(*error))?;
            let needs_python = |packages: &[&Package]| {
                has_python_code
                    || packages.iter().any(|package| has_python_imports(installer, package))
            };
            if self.check {
                let is_needed = needs_python(&packages.iter().collect::<Vec<_>>());
                let python = python.preview(installer, is_needed)?;
                return Ok(self.print_planned_installs(installer, &packages, &python)?);
            }
            installer.fetch_missing(&mut packages, &required)?;
            let after = Lock::of(&packages);
            let results = installer.install(packages)?;
            if let Some(addition) = &addition {
                addition.save()?;
                for added in &addition.requirements {
                    let name = escape_single_line(&added.display_name()).to_string();
                    print(&format!("added {name} to `{}`\n", addition.path.display()));
                }
            }
            if !self.locked {
                after.write(&path)?;
            }
            let is_needed =
                needs_python(&results.iter().map(|result| &result.package).collect::<Vec<_>>());
            let fetched = python.install(installer, is_needed)?;
            if !self.locked {
                after.write_with_python_packages(&path, &fetched.wheels)?;
            }
            let mut warnings = installer.warnings.lock().unwrap_or_else(PoisonError::into_inner);
            warnings.extend(fetched.warning.map(|warning| *warning));
            let is_rewritten = before != after || fetched.wheels != python.locked;
            let written = (is_rewritten && !self.locked).then_some(path.as_path());
            print(&format_summary(&results, &fetched.report, &before, &after, written));
            Ok(EXIT_DONE)
        })
    }

    /// Returns the requirements file with the names on the command line, if there are any.
    fn addition(&self, listed: &[Requirement]) -> Result<Option<Addition>, Box<Diagnostic>> {
        let kind = if self.role { Kind::Role } else { Kind::Collection };
        let file = self.files.first().map(PathBuf::as_path);
        (!self.names.is_empty()).then(|| Addition::new(kind, &self.names, file, listed)).transpose()
    }

    /// The names of roles and collections look the same.
    fn suggest_role(&self, error: Diagnostic) -> Vec<Diagnostic> {
        let may_be_role = !self.names.is_empty() && !self.role;
        vec![if may_be_role { error.hint("to add a role, pass `--role`") } else { error }]
    }

    /// Shows what would be installed.
    fn print_planned_installs(
        &self,
        installer: &Installer<'_>,
        packages: &[Package],
        python_report: &str,
    ) -> Result<u8, Box<Diagnostic>> {
        let (mut text, paint) = (String::new(), Paint::stdout());
        for package in packages {
            let existing = find_installed(
                package.kind,
                &installer.places.writable_dir(package.kind)?,
                &package.locked.name,
            );
            let version = package.locked.version.clone().unwrap_or_default();
            let outcome = match existing {
                Some(existing)
                    if existing.matches_lock(&package.locked)
                        || (package.locked.content.is_none()
                            && existing.version.as_ref() == Some(&version)) =>
                {
                    Outcome::Kept
                }
                Some(existing) => Outcome::Replaced(existing.version.unwrap_or_default()),
                None => Outcome::New,
            };
            text.push_str(&format_package_change(package, &outcome, paint));
        }
        text.push_str(python_report);
        print(if text.is_empty() { "everything is installed\n" } else { &text });
        Ok(EXIT_DONE)
    }
}

/// Returns true if the installed copy of a package imports Ansible's Python library.
fn has_python_imports(installer: &Installer<'_>, package: &Package) -> bool {
    let target = installer.places.writable_dir(package.kind).ok();
    target
        .and_then(|target| find_installed(package.kind, &target, &package.locked.name))
        .is_some_and(|existing| imports_ansible(&existing.path))
}

/// Formats the line for a package that is new (`+`) or replaced (`~`); empty for one that is kept.
fn format_package_change(package: &Package, outcome: &Outcome, paint: Paint) -> String {
    let (name, version) = (
        escape_single_line(&package.locked.name),
        escape_single_line(package.locked.version.as_deref().unwrap_or_default()),
    );
    let kind = package.kind.as_str();
    match outcome {
        Outcome::Kept => String::new(),
        Outcome::New => {
            format!("{} {kind} {name} {version}", paint.green("+")).trim_end().to_owned() + "\n"
        }
        Outcome::Replaced(before) if *before == version => {
            format!("{} {kind} {name} {version}, with different content\n", paint.yellow("~"))
        }
        Outcome::Replaced(before) => {
            format!(
                "{} {kind} {name} {} -> {version}\n",
                paint.yellow("~"),
                escape_single_line(before)
            )
        }
    }
}

/// Summarises what was installed and how the lock file changed. `written` is the lock file, if it
/// changed.
fn format_summary(
    results: &[InstallResult],
    python_report: &str,
    before: &Lock,
    after: &Lock,
    written: Option<&Path>,
) -> String {
    let paint = Paint::stdout();
    let mut text: String = results
        .iter()
        .map(|result| format_package_change(&result.package, &result.outcome, paint))
        .collect();
    let count = |predicate: fn(&Outcome) -> bool| {
        results.iter().filter(|result| predicate(&result.outcome)).count()
    };
    let changed = count(|outcome| *outcome != Outcome::Kept);
    let lock_file_note =
        written.map_or_else(String::new, |path| format!("; wrote `{}`", path.display()));
    text.push_str(python_report);
    text.push_str(&format!(
        "{} installed, {} unchanged{lock_file_note}\n",
        changed + python_report.lines().count(),
        results.len() - changed
    ));
    for kind in [Kind::Collection, Kind::Role] {
        for removed in before
            .entries(kind)
            .iter()
            .filter(|old| !after.entries(kind).iter().any(|new| new.name == old.name))
        {
            text.push_str(&paint.dim(&format!(
                "the {} {} is no longer needed\n",
                kind.as_str(),
                escape_single_line(&removed.name)
            )));
        }
    }
    text
}

/// Download progress: a single updating line on a terminal, and otherwise one line per download.
struct Progress(Option<ProgressBar>);

impl Progress {
    fn new() -> Progress {
        if !std::io::stderr().is_terminal() {
            return Progress(None);
        }
        let bar = ProgressBar::with_draw_target(
            None,
            ProgressDrawTarget::term_like_with_hz(Box::new(ProgressTarget::default()), 20),
        );
        if let Ok(style) = ProgressStyle::with_template("{spinner} {pos} fetched, {wide_msg}") {
            bar.set_style(style);
        }
        bar.enable_steady_tick(Duration::from_millis(120));
        Progress(Some(bar))
    }

    fn report_download(&self, name: &str) {
        match &self.0 {
            Some(bar) => {
                bar.set_message(format!("now {}", escape_single_line(name)));
                bar.inc(1);
            }
            None => eprint(&format!("fetching {}\n", escape_single_line(name))),
        }
    }

    fn end(&self) {
        self.0.iter().for_each(ProgressBar::finish_and_clear);
    }
}
