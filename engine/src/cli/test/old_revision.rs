//! Applies an earlier revision to the hosts of the current inventory.
//!
//! A child process does that, because the configuration, plugins and collections are process-wide.

use super::{Test, apply_quietly, report_step, summarize};
use crate::cli::diff::{Checkout, Revisions};
use crate::cli::exit::CommandResult;
use crate::cli::plan::run_exit_code;
use crate::cli::setup::passwords::{cached_answers, use_answers};
use crate::cli::setup::session::Session;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_FAILED, Kind};
use language::files::checkout::replace_directory_path;
use language::files::project::{NAME_FILE, Project};
use language::vault::VaultPassword;
use run::apply::AllowedHosts;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tempfile::TempDir;
use terminal::output::eprint;
use terminal::paint::Paint;

/// A temporary copy of the revision.
pub(super) struct OldRevision {
    scratch: TempDir,
    files: Files,
}

#[derive(Clone, Serialize, Deserialize)]
struct Files {
    checkout: Checkout,
    inventory: Vec<String>,
    playbooks: Vec<PathBuf>,
}

/// What the child needs besides the command line. It is sent on standard input, because it has
/// passwords.
#[derive(Serialize, Deserialize)]
struct ApplyRequest {
    files: Files,
    allowed: AllowedHosts,
    vault_passwords: Vec<(String, Vec<u8>)>,
    answers: BTreeMap<String, String>,
}

impl OldRevision {
    pub(super) fn export(name: &str, session: &Session) -> Result<OldRevision, Vec<Diagnostic>> {
        let revisions = Revisions::find(name)?;
        let scratch = tempfile::Builder::new()
            .prefix("engine-test-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir()
            .map_err(system_error)?;
        let root = scratch.path().canonicalize().map_err(system_error)?.join("old");
        let checkout = Checkout::create(&revisions, root).map_err(system_error)?;
        keep_project_name(&checkout).map_err(system_error)?;
        let sources = session.inventory_sources.iter().map(|source| add_source(&checkout, source));
        let inventory = sources.collect::<io::Result<_>>().map_err(system_error)?;
        let is_in_revision =
            |copy: &PathBuf| copy.canonicalize().is_ok_and(|copy| copy.starts_with(&checkout.root));
        let playbooks = session.playbooks.iter().map(|path| {
            checkout.in_copy(path).filter(is_in_revision).ok_or_else(|| {
                let path = path.display();
                vec![Diagnostic::input(format!("the revision `{name}` has no playbook `{path}`"))]
            })
        });
        let playbooks = playbooks.collect::<Result<_, _>>()?;
        Ok(OldRevision { scratch, files: Files { checkout, inventory, playbooks } })
    }

    /// Returns a private directory that is removed after the test.
    pub(super) fn scratch_directory(&self) -> &Path {
        self.scratch.path()
    }

    /// Applies the revision, and prints the result as a step.
    pub(super) fn apply(&self, session: &Session, allowed: AllowedHosts) -> CommandResult {
        let passwords = session.inventory_and_limit().0.reading.vault.passwords().iter();
        let request = ApplyRequest {
            files: self.files.clone(),
            allowed,
            vault_passwords: passwords
                .map(|entry| (entry.id.clone(), entry.password.clone()))
                .collect(),
            answers: cached_answers(),
        };
        run_child(&request).map_err(system_error)
    }
}

/// Makes hosts record both revisions as one project, although the copy has no remote.
fn keep_project_name(checkout: &Checkout) -> io::Result<()> {
    let file = checkout.root.join(NAME_FILE);
    if file.symlink_metadata().is_ok() {
        return Ok(());
    }
    let project = Project::of(&[checkout.work_tree.join(NAME_FILE)]).name;
    fs::write(file, project.trim_end_matches(NAME_FILE).trim_end_matches('/'))
}

/// Puts a current inventory source into the copy, and returns its name there.
fn add_source(checkout: &Checkout, source: &str) -> io::Result<String> {
    if inventory::is_host_list(source) {
        return Ok(source.to_owned());
    }
    let current = checkout.in_work_tree(Path::new(source));
    let Some(copy) = checkout.in_copy(&current) else { return Ok(current.display().to_string()) };
    // A Vagrant project has its playbooks beside its machines.
    if current.join("Vagrantfile").exists() {
        return Ok(current.display().to_string());
    }
    link_hosts(&current, &copy)?;
    Ok(copy.display().to_string())
}

/// Replaces the revision's lists of hosts, which may name machines that are in use by now. Its
/// variable directories stay, because they often hold the versions to upgrade from.
fn link_hosts(current: &Path, copy: &Path) -> io::Result<()> {
    if copy.is_dir() && !copy.is_symlink() {
        let mut names = BTreeSet::new();
        for directory in [current, copy].into_iter().filter(|path| path.is_dir()) {
            for entry in fs::read_dir(directory)? {
                names.insert(entry?.file_name());
            }
        }
        names.retain(|name| name != "group_vars" && name != "host_vars");
        return names.iter().try_for_each(|name| link_hosts(&current.join(name), &copy.join(name)));
    }
    if copy.is_file() && (!current.is_file() || fs::read(copy)? != fs::read(current)?) {
        let warning = Diagnostic::input(format!(
            "both revisions use the current `{}`, so its changes are not tested",
            current.display()
        ));
        let warning = warning.hint("keep versions and settings in `group_vars` or `host_vars`");
        eprint(&warning.render_warning(Paint::stderr().colour));
    }
    if copy.symlink_metadata().is_ok() {
        fs::remove_file(copy)?;
    }
    if current.exists() {
        copy.parent().map_or(Ok(()), fs::create_dir_all)?;
        symlink(current, copy)?;
    }
    Ok(())
}

fn run_child(request: &ApplyRequest) -> io::Result<u8> {
    let checkout = &request.files.checkout;
    let (work_tree, copy) = (checkout.work_tree.to_string_lossy(), checkout.root.to_string_lossy());
    // Otherwise a setting such as `ANSIBLE_ROLES_PATH` could lead to the new revision.
    let settings = std::env::vars_os().filter_map(|(name, value)| {
        let value = replace_directory_path(value.to_str()?, &work_tree, &copy).into_owned();
        name.to_str()?.starts_with("ANSIBLE_").then_some((name, value))
    });
    fs::create_dir_all(checkout.working_directory())?;
    let mut child = Command::new(std::env::current_exe()?)
        .args(["test", "--apply-old-revision"])
        .args(std::env::args_os().skip(2))
        .current_dir(checkout.working_directory())
        .envs(settings)
        .env("PWD", checkout.working_directory())
        .stdin(Stdio::piped())
        .spawn()?;
    if let Some(mut input) = child.stdin.take() {
        input.write_all(&serde_json::to_vec(request)?)?;
    }
    let status = child.wait()?;
    let code = status.code().and_then(|code| u8::try_from(code).ok());
    code.ok_or_else(|| io::Error::other(format!("the process ended with {status}")))
}

/// The main function of the child process.
pub(super) fn apply_in_this_process(test: &Test) -> CommandResult {
    let request =
        serde_json::from_reader(io::stdin()).map_err(|error| system_error(error.into()))?;
    let (plan, run, failures) = apply_quietly(&open_session(test, request)?)?;
    let result =
        if run_exit_code(&run) == EXIT_DONE { Ok(summarize(&plan)) } else { Err(failures) };
    let description = format!("an apply of {} succeeds", test.from.as_deref().unwrap_or_default());
    Ok(if report_step(&description, result) { EXIT_DONE } else { EXIT_FAILED })
}

/// Opens the revision's playbooks and variables, with the current hosts and credentials.
fn open_session(test: &Test, request: ApplyRequest) -> Result<Session, Vec<Diagnostic>> {
    let ApplyRequest { files, allowed, vault_passwords, answers } = request;
    let checkout = &files.checkout;
    let current = |path: &str| {
        if path.starts_with('~') {
            path.to_owned()
        } else {
            checkout.in_work_tree(Path::new(path)).display().to_string()
        }
    };
    use_answers(answers);

    let mut hosts = test.hosts.clone();
    (hosts.inventory, hosts.allowed) = (files.inventory, Some(allowed));
    let passwords = vault_passwords.into_iter().map(|(id, password)| VaultPassword {
        id,
        password,
        source: None,
    });
    hosts.vault.received = Some(passwords.collect());
    if let Some(file) = test.hosts.limit.as_deref().and_then(|limit| limit.strip_prefix('@')) {
        hosts.limit = Some(format!("@{}", current(file)));
    }

    let mut playbook = test.playbook.clone();
    playbook.playbooks = files.playbooks;
    for option in &mut playbook.extra_vars {
        if let Some(file) = option.strip_prefix('@') {
            let old = checkout.in_copy(Path::new(file)).filter(|copy| copy.exists());
            let file = old.map_or_else(|| current(file), |copy| copy.display().to_string());
            *option = format!("@{file}");
        }
    }

    let mut connection = test.connection.clone();
    connection.private_key = connection.private_key.as_deref().map(current);
    let paths = [
        &mut connection.connection_password_file,
        &mut connection.become_password_file,
        &mut connection.bus_folder,
    ];
    paths.into_iter().flatten().for_each(|path| *path = checkout.in_work_tree(path));
    Session::open(&hosts, &playbook, &connection, true)
}

fn system_error(error: io::Error) -> Vec<Diagnostic> {
    vec![Diagnostic::new(Kind::System, "cannot apply the old revision").note(error.to_string())]
}
