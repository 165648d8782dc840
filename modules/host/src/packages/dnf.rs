//! Manages packages with dnf and yum, which can both preview a transaction.

pub(crate) mod cache;
mod dnf5;
mod download;
mod groups;
mod list;
mod lookahead;
mod names;
mod repositories;
mod streams;
mod versions;

use super::{
    PACKAGE_KIND, PackageManager, PackageState, PackageStep, Packages, no_such_package,
    not_converged_error,
};
use crate::packages::failure;
use crate::processes::environment::PrivateDirectory;
use crate::{Command, Output};
use cache::{dnf_cache_dir, is_dnf5, private_dnf_cache};
use names::{Request, refers_to};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use std::collections::HashSet;
use std::path::Path;

/// Options for dnf.
#[derive(Debug, Clone, Default)]
pub struct DnfOptions {
    /// Additional command-line flags, such as `--enablerepo=x`.
    pub flags: Vec<String>,
    /// An alternative install root.
    pub root: Option<String>,
    /// If true, installed packages may be downgraded.
    pub allow_downgrade: bool,
    /// If true, packages that are not installed are skipped.
    pub only_upgrade: bool,
    /// Flags that limit upgrades to versions with fixes, such as `--security`.
    pub minimal: Vec<String>,
    /// If set, packages are downloaded to this directory instead of being installed. An empty
    /// string selects dnf's cache.
    pub download: Option<String>,
}

/// A row of dnf's transaction table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TransactionRow {
    pub(super) action: Action,
    /// True for a downgrade.
    pub(super) is_downgrade: bool,
    pub(super) name: String,
    pub(super) arch: String,
    pub(super) version: String,
}

/// How dnf reports a name that selects no package.
const NO_MATCH_PREFIX: &str = "No match for argument: ";

/// Options that dnf 5 accepts only after the subcommand (dnf5-changes-from-dnf4(7)). Other versions
/// accept them there too.
const SUBCOMMAND_OPTIONS: [&str; 4] =
    ["--allowerasing", "--downloadonly", "--bugfix", "--security"];

/// The architectures whose packages can be installed alongside a 64-bit host's packages of the same
/// name.
const FOREIGN_ARCHITECTURES: &[&str] =
    if cfg!(target_arch = "x86_64") { &["i686", "i586", "i386"] } else { &[] };

/// Returns true if an architecture is not the host's native one.
pub(super) fn is_foreign_architecture(architecture: &str) -> bool {
    FOREIGN_ARCHITECTURES.contains(&architecture)
}

/// Returns a package's name for plans and ledgers, which includes the architecture if it is
/// foreign.
fn resource_name(name: &str, architecture: &str) -> String {
    if is_foreign_architecture(architecture) {
        format!("{name}.{architecture}")
    } else {
        name.to_owned()
    }
}

/// Returns true if dnf has never fetched a package list.
fn has_no_cached_metadata() -> bool {
    let all = std::fs::read_dir(dnf_cache_dir()).into_iter().flatten().flatten();
    !all.into_iter().any(|entry| entry.path().is_dir())
}

impl Packages<'_> {
    /// Installs, upgrades or removes packages, groups and package files with dnf or yum. Returns
    /// the lines of the module's `results`.
    pub fn converge_dnf(
        &mut self,
        manager: PackageManager,
        names: &[String],
        wanted: PackageState,
        options: &DnfOptions,
    ) -> Result<Vec<String>, ModuleError> {
        use Request::{File, Group, Installed, Missing, Pattern};
        let mut requests: Vec<(String, Request)> = Vec::new();
        let mut groups = Vec::new();
        for name in names.iter().map(|name| name.trim()).filter(|name| !name.is_empty()) {
            self.host.declare_resource(PACKAGE_KIND, name, wanted == PackageState::Absent);
            let kind = self.classify_request(manager, name, options)?;
            if kind == Group {
                groups.push(name.to_owned());
                let resolved = self.resolve_group(manager, name, options)?;
                requests.extend(resolved.into_iter().map(|name| (name, kind)));
            } else {
                requests.push((name.to_owned(), kind));
            }
        }
        let select = |kinds: &[Request]| -> Vec<String> {
            let selected = requests.iter().filter(|(_, kind)| kinds.contains(kind));
            selected.map(|(name, _)| name.clone()).collect()
        };
        let streams = self.pending_streams(&groups, wanted, options)?;
        let options = &streams::allow_switches(&streams, options);
        let mut messages: Vec<String> = Vec::new();
        match wanted {
            PackageState::Absent => {
                let all = select(&[Installed, Missing, Pattern, Group, File]);
                messages = self.run_dnf_transaction(manager, "remove", &all, options)?;
                if messages.is_empty() {
                    let line = |name| format!("{NO_MATCH_PREFIX}{name}");
                    messages.extend(select(&[Missing, Pattern, File]).into_iter().map(line));
                }
            }
            PackageState::Latest if options.only_upgrade => {
                messages.extend(select(&[Missing]).iter().map(|name| {
                    format!("Packages providing {name} not installed due to update_only specified")
                }));
                let upgradable = select(&[Installed, Pattern, Group, File]);
                messages.extend(self.upgrade_dnf(manager, &upgradable, options)?);
            }
            PackageState::Present | PackageState::Latest => {
                let files = select(&[File]).into_iter().filter(|name| name.starts_with('/'));
                messages.extend(files.map(|file| format!("Installed {file}")));
                // This comes first, because a plan cannot preview the upgrade of a new group.
                if wanted == PackageState::Latest {
                    messages.extend(self.upgrade_dnf(manager, &select(&[Group]), options)?);
                }
                let new = select(&[Missing, Pattern, Group, File]);
                messages.extend(self.run_dnf_transaction(manager, "install", &new, options)?);
                if wanted == PackageState::Latest {
                    let upgradable = select(&[Installed, Pattern]);
                    messages.extend(self.upgrade_dnf(manager, &upgradable, options)?);
                }
            }
        }
        for change in streams {
            messages.insert(0, self.change_stream(change, options)?);
        }
        Ok(messages)
    }

    /// Returns the major version of the host's `dnf` command.
    pub fn dnf_major_version() -> u8 {
        if is_dnf5() { 5 } else { 4 }
    }

    /// Upgrades installed packages; `*` means all.
    pub fn upgrade_dnf(
        &mut self,
        manager: PackageManager,
        names: &[String],
        options: &DnfOptions,
    ) -> Result<Vec<String>, ModuleError> {
        self.run_dnf_transaction(
            manager,
            if options.minimal.is_empty() { "upgrade" } else { "upgrade-minimal" },
            names,
            options,
        )
    }

    /// Removes packages that are no longer needed.
    pub fn autoremove_dnf(
        &mut self,
        manager: PackageManager,
        options: &DnfOptions,
    ) -> Result<Vec<String>, ModuleError> {
        self.run_dnf_transaction(manager, "autoremove", &[], options)
    }

    /// Runs a read-only `rpm` query with these arguments, in the install root of `options`.
    pub(super) fn query_rpm(
        &mut self,
        args: &[&str],
        options: &DnfOptions,
    ) -> Result<Output, ModuleError> {
        let root = options.root.iter().flat_map(|root| ["--root", root]);
        let argv: Vec<&str> = ["rpm"].into_iter().chain(root).chain(args.iter().copied()).collect();
        self.host.query(&Command { environment: untranslated_locale(), ..Command::new(argv) })
    }

    /// Previews the dnf command `verb`, records its steps as changes, and runs it unless this is a
    /// plan. Returns the lines of the module's `results`.
    fn run_dnf_transaction(
        &mut self,
        manager: PackageManager,
        verb: &str,
        names: &[String],
        options: &DnfOptions,
    ) -> Result<Vec<String>, ModuleError> {
        let mut names = names.to_vec();
        if names.is_empty() && verb != "autoremove" {
            return Ok(Vec::new());
        }
        let Some(mut rows) = self.preview_transaction(manager, verb, &names, options)? else {
            if verb == "remove" {
                return Err(super::unknown_removal());
            }
            self.record_package_changes(
                &names
                    .iter()
                    .map(|name| PackageStep {
                        name: name.clone(),
                        before: None,
                        after: None,
                        unknown: true,
                        ..PackageStep::default()
                    })
                    .collect::<Vec<_>>(),
            );
            self.record_rpm_origins(manager, &names, None, options);
            return Ok(Vec::new());
        };
        // As in Ansible, a pattern or a comparison may downgrade without `allow_downgrade`.
        let mut kept = Vec::new();
        for name in &names {
            let is_guarded = !options.allow_downgrade && !name.contains(['*', '?', '[', '<', '=']);
            if !(is_guarded && self.is_downgrade_of(name, &rows, options)?) {
                kept.push(name.clone());
            }
        }
        if kept != names {
            names = kept;
            rows = if names.is_empty() {
                Vec::new()
            } else {
                self.preview_transaction(manager, verb, &names, options)?.unwrap_or_default()
            };
        }
        let pending_rows: Vec<TransactionRow> =
            rows.into_iter().filter(|row| !self.is_row_planned(row)).collect();
        if pending_rows.is_empty() {
            return Ok(Vec::new());
        }
        if let Some(directory) = &options.download {
            return self.download_rpms(manager, verb, &names, &pending_rows, directory, options);
        }
        let before = self.installed_rpm_versions(&pending_rows, options)?;
        let effects = before.apply(&pending_rows);
        self.require_reviewed(&effects.steps)?;
        self.record_package_changes_with_pins(&effects.steps, &names);
        self.record_rpm_origins(manager, &names, Some(&pending_rows), options);
        let command = dnf_command(manager, verb, &names, options, &["-y"]).uninterruptible();
        let Some(output) = self.host.run_mutating(&command)? else {
            self.plan_rpm_versions(&effects.after);
            return Ok(effects.results);
        };
        let after = self.installed_rpm_versions(&pending_rows, options)?;
        if !output.success() {
            // Nothing changed: dnf checks signatures and files before it starts.
            if after == before {
                effects.steps.iter().for_each(|_| self.host.discard_last_change());
            }
            return Err(dnf_error(manager, &output, &names));
        }
        for state in [PackageState::Present, PackageState::Absent] {
            let unconverged: Vec<String> = (pending_rows.iter())
                .filter(|row| (row.action == Action::Delete) == (state == PackageState::Absent))
                .filter(|row| !after.reflects(row, &before))
                .map(TransactionRow::versioned_name)
                .collect();
            if !unconverged.is_empty() {
                return Err(not_converged_error(&unconverged, state));
            }
        }
        Ok(effects.results)
    }

    /// Returns true if `name` selects an older version than is installed. dnf does not call that a
    /// downgrade for a package such as the kernel, of which several versions can be installed.
    fn is_downgrade_of(
        &mut self,
        name: &str,
        rows: &[TransactionRow],
        options: &DnfOptions,
    ) -> Result<bool, ModuleError> {
        for row in rows.iter().filter(|row| refers_to(name, &row.name)) {
            let is_versioned_addition = row.action == Action::Create && name != row.name;
            if row.is_downgrade
                || is_versioned_addition
                    && self
                        .installed_rpm_versions(std::slice::from_ref(row), options)?
                        .has_newer(row)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Dry-runs a dnf transaction and returns the packages that it would touch; `None` in a plan
    /// that cannot know them yet.
    pub(super) fn preview_transaction(
        &mut self,
        manager: PackageManager,
        verb: &str,
        names: &[String],
        options: &DnfOptions,
    ) -> Result<Option<Vec<TransactionRow>>, ModuleError> {
        if (manager, verb) == (PackageManager::Dnf, "install")
            && let Some(rows) = self.transaction_from_batch(names, options)?
        {
            return Ok(Some(rows));
        }
        let output = self.run_dnf_query(manager, |extra_args| {
            dnf_command(manager, verb, names, options, &[&["--assumeno"], extra_args].concat())
        })?;
        let rows = parse_transaction_table(&output.stdout_text());
        let dnf_output = output.stdout_text() + &output.stderr_text();
        if verb.starts_with("upgrade") {
            // dnf only warns that it cannot see an installed package, whose updates would be missed.
            for name in dnf_output.lines().filter_map(|line| line.strip_prefix(NO_MATCH_PREFIX)) {
                if !options.only_upgrade && self.query_rpm(&["-q", "--", name], options)?.success()
                {
                    let failure =
                        Failure::new(format!("dnf cannot upgrade {name}, which is excluded"));
                    return Err(failure
                        .hint("see `exclude`, `includepkgs` and `disable_excludes`")
                        .into());
                }
            }
            if dnf_output.contains("There are no enabled repositories") {
                return Ok(Some(Vec::new()));
            }
        }
        // With `--assumeno`, dnf exits with an error if there is anything to do. It also does if
        // none of the packages or groups to upgrade is installed.
        let is_resolved = ["Operation aborted", " marked for upgrade."]
            .iter()
            .any(|message| dnf_output.contains(message));
        if output.success() || !rows.is_empty() || is_resolved {
            return Ok(Some(rows));
        }
        let is_metadata_missing = manager == PackageManager::Dnf && has_no_cached_metadata();
        if !self.host.is_live()
            && (lacks_fresh_cache(&dnf_output)
                || is_metadata_missing
                || !self.host.overlay().is_pristine())
        {
            return Ok(None);
        }
        Err(dnf_error(manager, &output, names))
    }

    /// Runs a read-only dnf or yum command, which `command` builds from extra options. A plan uses
    /// cached package lists only, and keeps dnf's logs off the host.
    fn run_dnf_query(
        &mut self,
        manager: PackageManager,
        command: impl Fn(&[&str]) -> Command,
    ) -> Result<Output, ModuleError> {
        if self.host.is_live() {
            return self.host.query(&command(&[]));
        }
        if manager != PackageManager::Dnf {
            return self.host.query(&command(&["-C"]));
        }
        if let Some(fetched) = self.private_dnf_metadata()? {
            let (cache, logs) = (
                format!("--setopt=cachedir={}", fetched.display()),
                format!("--setopt=logdir={}", fetched.display()),
            );
            return self.host.query(&command(&["-C", &cache, &logs]));
        }
        let temporary_directory = PrivateDirectory::new()?;
        let [cache, logs] = private_dnf_cache(temporary_directory.path())?;
        self.host.query(&command(&["-C", &logs, &cache]))
    }

    /// Downloads the packages of a transaction into `directory` (dnf's cache if empty) without
    /// installing them. Returns a `Downloaded: …` line for each that was not in `directory` yet.
    fn download_rpms(
        &mut self,
        manager: PackageManager,
        verb: &str,
        names: &[String],
        rows: &[TransactionRow],
        directory: &str,
        options: &DnfOptions,
    ) -> Result<Vec<String>, ModuleError> {
        let file = |row: &TransactionRow| {
            let version = row.version.rsplit(':').next().unwrap_or_default();
            format!("{}-{version}.{}.rpm", row.name, row.arch)
        };
        let wanted: Vec<&TransactionRow> = rows
            .iter()
            .filter(|row| row.action != Action::Delete)
            .filter(|row| directory.is_empty() || !Path::new(directory).join(file(row)).exists())
            .collect();
        if wanted.is_empty() {
            return Ok(Vec::new());
        }
        for row in &wanted {
            self.host.record_change(Change::new(Action::Create, Kind::PackageFile, file(row)));
        }
        let directory = (!directory.is_empty()).then(|| format!("--downloaddir={directory}"));
        let extra_args: Vec<&str> =
            ["-y", "--downloadonly"].into_iter().chain(directory.as_deref()).collect();
        match self.host.run_mutating(&dnf_command(manager, verb, names, options, &extra_args))? {
            Some(output) if !output.success() => Err(dnf_error(manager, &output, names)),
            _ => Ok(wanted.iter().map(|row| format!("Downloaded: {}", row.full_name())).collect()),
        }
    }
}

impl TransactionRow {
    /// Returns the package's name for plans and ledgers.
    fn resource_name(&self) -> String {
        resource_name(&self.name, &self.arch)
    }

    /// Returns the name of this version alone, for a package that has several.
    fn versioned_name(&self) -> String {
        resource_name(&format!("{}-{}", self.name, self.version), &self.arch)
    }

    /// Returns true if the package can be batched with those of other tasks, which are identified
    /// by their bare names.
    pub(super) fn is_new_and_native(&self) -> bool {
        self.action == Action::Create && !is_foreign_architecture(&self.arch)
    }

    /// Returns `name-version.arch`, as rpm writes it.
    pub(super) fn full_name(&self) -> String {
        format!("{}-{}.{}", self.name, self.version, self.arch)
    }
}

/// Returns the environment `LC_ALL=C.UTF-8`, which keeps the output of dnf and rpm untranslated.
fn untranslated_locale() -> Vec<(String, String)> {
    vec![("LC_ALL".into(), "C.UTF-8".into())]
}

/// Builds the dnf or yum command for `verb` and `names`, with the task's options and the extra
/// options `extra_args`.
pub(super) fn dnf_command(
    manager: PackageManager,
    verb: &str,
    names: &[String],
    options: &DnfOptions,
    extra_args: &[&str],
) -> Command {
    let root = options.root.iter().map(|root| format!("--installroot={root}"));
    let argv = [manager.name().to_owned()]
        .into_iter()
        .chain(extra_args.iter().map(|word| (*word).to_owned()));
    let minimal = options.minimal.iter().filter(|_| verb == "upgrade-minimal").cloned();
    let mut all: Vec<String> =
        argv.chain(root).chain(options.flags.iter().cloned()).chain(minimal).collect();
    if manager == PackageManager::Dnf && is_dnf5() {
        all = dnf5::translate_options(verb, all);
    }
    let (subcommand_options, argv): (Vec<String>, Vec<String>) =
        all.into_iter().partition(|word| SUBCOMMAND_OPTIONS.contains(&word.as_str()));
    // Without a name, `upgrade` applies to all packages.
    let names = names.iter().filter(|name| !(verb.starts_with("upgrade") && *name == "*")).cloned();
    Command {
        environment: untranslated_locale(),
        ..Command::new(
            argv.into_iter().chain([verb.to_owned()]).chain(subcommand_options).chain(names),
        )
    }
}

/// Returns true if the output of a cache-only dnf or yum run shows that the package lists are
/// missing or at least a day old.
fn lacks_fresh_cache(dnf_output: &str) -> bool {
    // `Last metadata expiration check: 2 days, 0:00:01 ago on …`: a normal run would refresh the
    // lists.
    let is_stale =
        |line: &str| line.starts_with("Last metadata expiration check") && line.contains(" day");
    // The second message is yum's.
    dnf_output.contains("no cache for")
        || dnf_output.contains("no local cache of")
        || dnf_output.lines().any(is_stale)
}

/// Parses the transaction table that dnf and yum print before they prompt.
fn parse_transaction_table(text: &str) -> Vec<TransactionRow> {
    let mut rows: Vec<TransactionRow> = Vec::new();
    let mut replaced = Vec::new();
    let mut section = None;
    let mut row_cells: Vec<&str> = Vec::new();
    for line in text.lines() {
        if !line.starts_with(' ') {
            row_cells.clear();
            let is_package_section =
                !line.to_lowercase().contains(" groups") && !line.contains("module profiles");
            let found = match line.split([' ', ':']).next().unwrap_or_default() {
                "Installing" => Some((Action::Create, false)),
                "Upgrading" | "Updating" | "Reinstalling" => Some((Action::Update, false)),
                "Downgrading" => Some((Action::Update, true)),
                "Removing" => Some((Action::Delete, false)),
                _ => None,
            };
            section = found.filter(|_| is_package_section && line.trim_end().ends_with(':'));
            continue;
        }
        let Some((action, is_downgrade)) = section else { continue };
        let words = line.split_whitespace().collect::<Vec<_>>();
        let row = |action, name: &str, arch: &str, version: &str| TransactionRow {
            action,
            is_downgrade: is_downgrade && action != Action::Delete,
            name: name.into(),
            arch: arch.into(),
            // Only dnf 5 prints the default epoch.
            version: version.trim_start_matches("0:").into(),
        };
        match words[..] {
            ["replacing", package, version] => replaced.extend(
                package
                    .rsplit_once('.')
                    .map(|(name, arch)| row(Action::Delete, name, arch, version)),
            ),
            // dnf 5 uses the table's columns.
            ["replacing", name, arch, version, ..] => {
                replaced.push(row(Action::Delete, name, arch, version))
            }
            _ if !line.starts_with("  ") => row_cells = words,
            // After a long cell, the row continues on the next line.
            _ if !row_cells.is_empty() => row_cells.extend(words),
            _ => {}
        }
        if let [name, arch, version, ..] = row_cells[..] {
            rows.push(row(action, name, arch, version));
            row_cells.clear();
        }
    }
    // An upgrade implies the removal of its old version, and several packages may replace one.
    let with_action = |action| rows.iter().filter(move |row| row.action == action);
    let upgraded: HashSet<String> =
        with_action(Action::Update).map(TransactionRow::resource_name).collect();
    let mut removed: HashSet<String> =
        with_action(Action::Delete).map(TransactionRow::full_name).collect();
    replaced
        .retain(|row| !upgraded.contains(&row.resource_name()) && removed.insert(row.full_name()));
    rows.append(&mut replaced);
    rows
}

/// Builds the module's failure from the output of a failed dnf or yum, naming the package if one
/// was not found.
fn dnf_error(manager: PackageManager, output: &Output, names: &[String]) -> ModuleError {
    let dnf_output = output.stdout_text() + &output.stderr_text();
    let is_missing = |name: &&String| {
        ["No match for argument: ", "Unable to find a match: ", "No package "].iter().any(|start| {
            dnf_output.lines().any(|line| {
                line.trim_start_matches("Error: ")
                    .strip_prefix(start)
                    .is_some_and(|rest| rest.starts_with(name.as_str()))
            })
        })
    };
    let absent: Vec<Value> = names
        .iter()
        .filter(is_missing)
        .map(|name| Value::from(format!("No package {name} available.")))
        .collect();
    let failure = match names.iter().find(is_missing) {
        Some(name) => no_such_package(name),
        None => {
            let lines = dnf_output
                .lines()
                .skip_while(|line| !line.starts_with("Error"))
                .collect::<Vec<_>>();
            let details =
                if lines.is_empty() { dnf_output.trim().to_owned() } else { lines.join("\n") };
            let script = failure::script_failure_output(output)
                .map(|why| format!("{why}\n"))
                .unwrap_or_default();
            Failure::new(format!("{} failed: {script}{details}", manager.name()))
        }
    };
    let failure = failure.with("failures", absent).with("results", Vec::<Value>::new());
    failure
        .with("rc", output.code)
        .with("stdout", output.stdout_text())
        .with("stderr", output.stderr_text())
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transactions() {
        let text = "Dependencies resolved.\n====\n Package   Architecture  Version    Repository   Size\n====\nInstalling:\n \
                    two       noarch        1.0-1      tests       6.0 k\n a-package-with-quite-a-long-name-that-fills-its-line\n           \
                    x86_64        32:1.0-1   tests       6.0 k\nInstalling dependencies:\n three noarch 1.0-1 tests 6.0 k\n     replacing  \
                    old.noarch 0.9-1\nDowngrading:\n one noarch 1.0-1 tests 6.0 k\nRemoving:\n gone noarch 1.0-1 @tests 4\nInstalling \
                    Groups:\n Development Tools And More\n\nTransaction Summary\n====\nInstall  3 Packages\n";
        let found: Vec<String> = parse_transaction_table(text)
            .iter()
            .map(|r| format!("{:?} {} {}", r.action, r.is_downgrade, r.full_name()))
            .collect();
        assert_eq!(
            found,
            [
                "Create false two-1.0-1.noarch",
                "Create false a-package-with-quite-a-long-name-that-fills-its-line-32:1.0-1.x86_64",
                "Create false three-1.0-1.noarch",
                "Update true one-1.0-1.noarch",
                "Delete false gone-1.0-1.noarch",
                "Delete false old-0.9-1.noarch"
            ]
        );
    }

    #[test]
    fn dnf5_tables_and_wrapped_rows() {
        let text = "Upgrading:\n db x86_64 0:2-1 corp 1.0 KiB\n   replacing db x86_64 0:1-1 corp 1.0 KiB\n   \
                    replacing old noarch 3:1-1 corp 1.0 KiB\nInstalling group/module packages:\n app noarch 1-1\n      \
                    corp 6.0 k\nInstalling groups:\n C Development Tools\n\nTransaction Summary:\n Installing: 1 package\n";
        let found: Vec<String> = parse_transaction_table(text)
            .iter()
            .map(|row| format!("{:?} {}", row.action, row.full_name()))
            .collect();
        assert_eq!(
            found,
            ["Update db-2-1.x86_64", "Create app-1-1.noarch", "Delete old-3:1-1.noarch"]
        );
    }

    #[test]
    fn option_order_works_with_every_dnf() {
        let options = DnfOptions {
            flags: vec!["--enablerepo=x".into(), "--allowerasing".into(), "--best".into()],
            ..DnfOptions::default()
        };
        let line = dnf_command(
            PackageManager::Dnf,
            "install",
            &["one".into()],
            &options,
            &["-y", "--downloadonly"],
        )
        .command_line();
        assert_eq!(line, "dnf -y --enablerepo=x --best install --downloadonly --allowerasing one");
    }

    #[test]
    fn lists_that_are_missing_or_old() {
        for (output, blind) in [
            (
                "Error: Cache-only enabled but no cache for 'tests'\nIgnoring repositories: tests\n",
                true,
            ),
            (
                "Last metadata expiration check: 2 days, 0:00:01 ago on Fri Dec 18 21:34:20 2026.\n",
                true,
            ),
            (
                "Last metadata expiration check: 0:00:01 ago on Fri Dec 18 21:34:20 2026.\nNo match for argument: none\n",
                false,
            ),
        ] {
            assert_eq!(lacks_fresh_cache(output), blind, "{output}");
        }
    }

    #[test]
    fn names_that_mean_a_package() {
        for (asked, package, means) in [
            ("one", "one", true),
            ("one-1.0", "one", true),
            ("one = 1.0", "one", true),
            ("/srv/one-1.0-1.noarch.rpm", "one", true),
            ("one-libs", "one", false),
            ("oneself", "one", false),
            ("two", "one", false),
        ] {
            assert_eq!(refers_to(asked, package), means, "{asked} {package}");
        }
    }
}
