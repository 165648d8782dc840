//! In a plan, resolves the packages of later tasks together with those of the current task, because
//! dnf takes as long for one package as for twenty.
//!
//! dnf's table shows which packages are installed, but not why. The reasons are derived from what
//! the packages require and provide
//! (<https://rpm-software-management.github.io/rpm/manual/dependencies.html>). If dnf might have
//! decided differently for one task alone, that task is resolved separately.

use super::{DnfOptions, TransactionRow, dnf_command, parse_transaction_table};
use crate::packages::{PackageManager, Packages};
use protocol::outcome::ModuleError;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

/// The maximum number of later packages in one batch.
const MAX_BATCH_PACKAGES: usize = 200;
/// With fewer packages, separate queries are no slower than one batch query plus the dependency
/// query.
const MIN_BATCH_PACKAGES: usize = 3;
/// The maximum number of required files whose providers are looked up. Each needs a separate query.
const MAX_FILE_LOOKUPS: usize = 4;
/// The output format for dnf-repoquery(8).
const REPOQUERY_FORMAT: &str = "--qf==%{name}-%{evr}.%{arch}\\n=provides\\n%{provides}\\n=requires\\n%{requires}\\n=recommends\\n%{recommends}\\n=\\n";

/// dnf's resolution for the packages of several tasks.
#[derive(Debug, Default)]
struct BatchResolution {
    /// The options, and the directory of the package lists if the plan has fetched new ones.
    inputs: (Vec<String>, Option<PathBuf>),
    /// The packages that tasks asked for.
    requested: HashSet<String>,
    /// The packages to install. Empty if the resolution is unusable.
    incoming: Vec<IncomingPackage>,
    /// The capabilities that both installed and incoming packages provide.
    installed: HashSet<String>,
    /// True if dnf is known to install recommended packages.
    installs_recommends: bool,
    /// The number of tasks that have used this resolution; `None` if it covers only queued tasks,
    /// and no packages that later tasks are merely expected to install.
    use_count: Option<usize>,
}

/// A package that the transaction installs, with the names of its capabilities.
#[derive(Debug)]
struct IncomingPackage {
    row: TransactionRow,
    provides: HashSet<String>,
    requires: Vec<String>,
    recommends: Vec<String>,
}

impl IncomingPackage {
    /// Pairs each row of a transaction with its provides, requires and recommends, parsed from
    /// `repoquery` output. Returns `None` if the output lacks the version in one of the rows.
    fn parse_all(
        rows: Vec<TransactionRow>,
        repoquery_output: &str,
    ) -> Option<Vec<IncomingPackage>> {
        let mut lists: HashMap<(&str, &str), Vec<String>> = HashMap::new();
        let (mut name, mut list) = ("", "");
        for line in repoquery_output.lines().filter(|line| !line.is_empty()) {
            match line.strip_prefix('=') {
                Some(title) if name.is_empty() => name = title,
                Some("") => (name, list) = ("", ""),
                Some(title) => list = title,
                // Keep conditions such as `(a if b)` intact, and strip the version from other
                // lines.
                None if line.starts_with('(') => {
                    lists.entry((name, list)).or_default().push(line.to_owned())
                }
                None => lists
                    .entry((name, list))
                    .or_default()
                    .extend(line.split(' ').next().map(str::to_owned)),
            }
        }
        let incoming = |row: TransactionRow| {
            let full_name = row.full_name();
            let list_of = |list: &str| lists.get(&(full_name.as_str(), list)).cloned();
            let provides = list_of("provides")?.into_iter().collect();
            Some(IncomingPackage {
                provides,
                requires: list_of("requires").unwrap_or_default(),
                recommends: list_of("recommends").unwrap_or_default(),
                row,
            })
        };
        rows.into_iter().map(incoming).collect()
    }
}

impl BatchResolution {
    /// Returns the indexes in `incoming` of the packages that provide a capability.
    fn providers(&self, capability: &str) -> Vec<usize> {
        (0..self.incoming.len())
            .filter(|at| self.incoming[*at].provides.contains(capability))
            .collect()
    }

    /// Derives from the batch resolution the transaction that dnf would show for the packages
    /// `task_packages` alone. Returns `None` if that is uncertain.
    fn rows_for(&self, task_packages: &[String]) -> Option<Vec<TransactionRow>> {
        let index_of =
            |name: &String| self.incoming.iter().position(|incoming| incoming.row.name == *name);
        let mut selected: BTreeSet<usize> =
            task_packages.iter().map(index_of).collect::<Option<_>>()?;
        let mut unvisited: Vec<usize> = selected.iter().copied().collect();
        // Dependencies with an uncertain effect. They are harmless only if all of their possible
        // providers are installed anyway.
        let mut ambiguous: Vec<Vec<usize>> = Vec::new();
        while let Some(at) = unvisited.pop() {
            let IncomingPackage { requires, recommends, .. } = &self.incoming[at];
            for (dependency, is_required) in requires
                .iter()
                .map(|dependency| (dependency, true))
                .chain(recommends.iter().map(|dependency| (dependency, self.installs_recommends)))
            {
                if dependency.starts_with('(') {
                    ambiguous
                        .extend(rich_dependency_words(dependency).map(|word| self.providers(word)));
                    continue;
                }
                // A virtual name such as `smtp-server` has several possible providers. rpm's
                // generated names, such as those of libraries, have one.
                let is_unique = |provider: usize| {
                    self.incoming[provider].row.name == *dependency
                        || dependency.contains(['(', '/'])
                        || dependency.contains(".so")
                };
                match self.providers(dependency)[..] {
                    [provider]
                        if is_required
                            && is_unique(provider)
                            && !self.installed.contains(dependency) =>
                    {
                        unvisited.extend(selected.insert(provider).then_some(provider))
                    }
                    ref others => ambiguous.push(others.to_vec()),
                }
            }
        }
        let is_unambiguous = ambiguous.iter().flatten().all(|at| selected.contains(at));
        is_unambiguous
            .then(|| selected.into_iter().map(|at| self.incoming[at].row.clone()).collect())
    }

    /// Returns true if each incoming package was requested, or is named by another one. A package
    /// pulled in by `Supplements` is neither.
    fn has_reason_for_every_package(&self) -> bool {
        let mut selected: Vec<usize> =
            self.requested.iter().flat_map(|name| self.providers(name)).collect();
        let mut next = 0;
        while let Some(IncomingPackage { requires, recommends, .. }) =
            selected.get(next).map(|at| &self.incoming[*at])
        {
            let words = requires
                .iter()
                .chain(recommends)
                .flat_map(|dependency| rich_dependency_words(dependency));
            for at in words.flat_map(|word| self.providers(word)) {
                selected.extend((!selected.contains(&at)).then_some(at));
            }
            next += 1;
        }
        (0..self.incoming.len()).all(|at| selected.contains(&at))
    }
}

/// Returns the words of a dependency such as `(a >= 2 or (b(x86-64) if c))`, without the grouping
/// parentheses.
fn rich_dependency_words(condition: &str) -> impl Iterator<Item = &str> {
    condition.split(' ').map(|word| {
        let word = word.trim_start_matches('(');
        let unmatched_parentheses =
            word.matches(')').count().saturating_sub(word.matches('(').count());
        word.get(..word.len() - unmatched_parentheses).unwrap_or(word)
    })
}

/// Returns true for a bare package name, as opposed to a versioned name, group, file, URL or
/// pattern.
fn is_bare_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "+-._".contains(c))
}

impl Packages<'_> {
    /// In a plan, returns dnf's install transaction for `names`, derived from a cached resolution
    /// that also covers later tasks' packages; runs that first if worthwhile. Returns `None` if the
    /// task has to query dnf itself.
    pub(super) fn transaction_from_batch(
        &mut self,
        names: &[String],
        options: &DnfOptions,
    ) -> Result<Option<Vec<TransactionRow>>, ModuleError> {
        if self.host.is_live()
            || options.root.is_some()
            || !names.iter().all(|name| is_bare_name(name))
        {
            return Ok(None);
        }
        let inputs = (options.flags.clone(), self.private_dnf_metadata()?);
        let is_reusable = |resolved: &BatchResolution| {
            resolved.inputs == inputs && names.iter().all(|name| resolved.requested.contains(name))
        };
        if !self.host.memory.plan.get::<BatchResolution>().is_some_and(is_reusable) {
            let Some(resolved) = self.resolve_with_later_tasks(names, options)? else {
                return Ok(None);
            };
            self.host.memory.plan.set(BatchResolution { inputs, ..resolved });
        }
        let resolved = self.host.memory.plan.get_or_default::<BatchResolution>();
        let rows = resolved.rows_for(names);
        resolved
            .use_count
            .iter_mut()
            .for_each(|use_count| *use_count += usize::from(rows.is_some()));
        Ok(rows)
    }

    /// Returns true if a plan has resolved this package together with those of all later tasks.
    pub(in crate::packages) fn is_in_batch_resolution(&self, name: &str) -> bool {
        self.host.memory.plan.get::<BatchResolution>().is_some_and(|resolved| {
            resolved.use_count.is_some() && resolved.requested.contains(name)
        })
    }

    /// Resolves `names` together with the packages of later tasks. Returns `None` if there are too
    /// few of them.
    fn resolve_with_later_tasks(
        &mut self,
        names: &[String],
        options: &DnfOptions,
    ) -> Result<Option<BatchResolution>, ModuleError> {
        if let Some(use_count) = self
            .host
            .memory
            .plan
            .get_mut::<BatchResolution>()
            .and_then(|earlier| earlier.use_count.take())
        {
            self.record_batch_usage(use_count);
        }
        let (queued, guessed) = (self.host.packages_later.clone(), self.guessed_packages());
        let certain = self.with_later_packages(names, &queued, options)?;
        let all = self.with_later_packages(&certain, &guessed, options)?;
        let is_worth_batching =
            |requested: &[String]| requested.len() >= names.len() + MIN_BATCH_PACKAGES - 1;
        if all.len() > certain.len() && is_worth_batching(&all) {
            if let Some(resolved) = self.resolve_dnf_batch(&all, options)? {
                return Ok(Some(BatchResolution {
                    requested: all.into_iter().collect(),
                    use_count: Some(0),
                    ..resolved
                }));
            }
            self.stop_guessing_packages();
        }
        if !is_worth_batching(&certain) {
            return Ok(None);
        }
        let resolved = self.resolve_dnf_batch(&certain, options)?.unwrap_or_default();
        Ok(Some(BatchResolution { requested: certain.into_iter().collect(), ..resolved }))
    }

    /// Returns `names` followed by those of `later` that are neither installed nor planned; dnf
    /// would upgrade the installed ones.
    fn with_later_packages(
        &mut self,
        names: &[String],
        later: &[String],
        options: &DnfOptions,
    ) -> Result<Vec<String>, ModuleError> {
        let later = later.iter().filter(|name| {
            is_bare_name(name)
                && !names.contains(name)
                && self.planned_version(name).flatten().is_none()
        });
        let later: BTreeSet<String> = later.take(MAX_BATCH_PACKAGES).cloned().collect();
        let installed = self.installed_capabilities(later.iter(), options)?;
        Ok(names
            .iter()
            .cloned()
            .chain(later.into_iter().filter(|name| !installed.contains(name)))
            .collect())
    }

    /// Returns the given capabilities that installed packages provide.
    fn installed_capabilities<'n>(
        &mut self,
        names: impl Iterator<Item = &'n String>,
        options: &DnfOptions,
    ) -> Result<HashSet<String>, ModuleError> {
        let names: Vec<&str> = names.map(String::as_str).collect();
        if names.is_empty() {
            return Ok(HashSet::new());
        }
        let rpm_output = self
            .query_rpm(&[&["-q", "--whatprovides", "--"], &names[..]].concat(), options)?
            .stdout_text();
        let missing: HashSet<&str> = rpm_output
            .lines()
            .filter_map(|line| line.strip_prefix("no package provides "))
            .collect();
        Ok(names.into_iter().filter(|name| !missing.contains(name)).map(str::to_owned).collect())
    }

    /// Dry-runs the installation of `requested` and queries the dependencies of every package in
    /// it. Returns `None` if it does anything but install new packages, or cannot be split up by
    /// task.
    fn resolve_dnf_batch(
        &mut self,
        requested: &[String],
        options: &DnfOptions,
    ) -> Result<Option<BatchResolution>, ModuleError> {
        tracing::debug!(
            packages = requested.len(),
            "resolving one dnf transaction for several tasks"
        );
        let mut install =
            |names: &[String]| self.query_dnf_output("install", "--assumeno", names, options);
        let mut dnf_output = install(requested)?;
        // An unknown package may come from a repository that an earlier task adds.
        let unknown: Vec<&str> = dnf_output
            .lines()
            .filter_map(|line| line.strip_prefix("No match for argument: "))
            .collect();
        let found: Vec<String> =
            requested.iter().filter(|name| !unknown.contains(&name.as_str())).cloned().collect();
        if (MIN_BATCH_PACKAGES..requested.len()).contains(&found.len()) {
            dnf_output = install(&found)?;
        }
        let rows = parse_transaction_table(&dnf_output);
        if rows.is_empty() || !rows.iter().all(TransactionRow::is_new_and_native) {
            return Ok(None);
        }
        // Only the newest versions are listed, so an older one invalidates the batch. It may be due
        // to another task, which names that version or installs a package that requires it.
        let args: Vec<String> = [REPOQUERY_FORMAT, "--latest-limit=1", "--"]
            .into_iter()
            .map(str::to_owned)
            .chain(rows.iter().map(|row| format!("{}.{}", row.name, row.arch)))
            .collect();
        let Some(incoming) = IncomingPackage::parse_all(
            rows,
            &self.query_dnf_output("repoquery", "-q", &args, options)?,
        ) else {
            return Ok(None);
        };
        let installs_recommends = dnf_output.contains("\nInstalling weak dependencies:");
        let mut resolved = BatchResolution {
            incoming,
            installs_recommends,
            requested: found.into_iter().collect(),
            ..BatchResolution::default()
        };
        if !self.add_file_provides(&mut resolved, options)? {
            return Ok(None);
        }
        let dependencies = resolved
            .incoming
            .iter()
            .flat_map(|incoming| incoming.requires.iter().chain(&incoming.recommends));
        let satisfied: BTreeSet<&String> = dependencies
            .filter(|dependency| {
                !dependency.starts_with('/') && !resolved.providers(dependency).is_empty()
            })
            .collect();
        resolved.installed = self.installed_capabilities(satisfied.into_iter(), options)?;
        Ok(resolved.has_reason_for_every_package().then_some(resolved))
    }

    /// Adds each required file that the host lacks to the provides of the incoming packages that
    /// contain it, because they do not list it themselves. Returns false if more than
    /// `MAX_FILE_LOOKUPS` files would have to be looked up.
    fn add_file_provides(
        &mut self,
        resolved: &mut BatchResolution,
        options: &DnfOptions,
    ) -> Result<bool, ModuleError> {
        let dependencies = resolved
            .incoming
            .iter()
            .flat_map(|incoming| incoming.requires.iter().chain(&incoming.recommends));
        let files: BTreeSet<String> =
            dependencies.filter(|dependency| dependency.starts_with('/')).cloned().collect();
        let (present, missing): (Vec<String>, Vec<String>) =
            files.into_iter().partition(|file| Path::new(file).exists());
        // A file that already exists is no reason to install an incoming package.
        resolved.incoming.iter_mut().for_each(|incoming| {
            incoming.provides.retain(|capability| !present.contains(capability))
        });
        let unresolved: Vec<String> =
            missing.into_iter().filter(|file| resolved.providers(file).is_empty()).collect();
        if unresolved.len() > MAX_FILE_LOOKUPS {
            return Ok(false);
        }
        for file in unresolved {
            let owners = self.query_dnf_output(
                "repoquery",
                "-q",
                &["--qf=%{name}\\n".to_owned(), format!("--whatprovides={file}")],
                options,
            )?;
            for incoming in resolved
                .incoming
                .iter_mut()
                .filter(|incoming| owners.lines().any(|name| name == incoming.row.name))
            {
                incoming.provides.insert(file.clone());
            }
        }
        Ok(true)
    }

    /// Runs a read-only dnf command and returns its stdout, followed by its stderr for `install`.
    fn query_dnf_output(
        &mut self,
        verb: &str,
        option: &str,
        args: &[String],
        options: &DnfOptions,
    ) -> Result<String, ModuleError> {
        let output = self.run_dnf_query(PackageManager::Dnf, |extra_args| {
            dnf_command(PackageManager::Dnf, verb, args, options, &[&[option], extra_args].concat())
        })?;
        Ok(if verb == "install" {
            output.stdout_text() + &output.stderr_text()
        } else {
            output.stdout_text()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::change::Action;

    /// Packages as `NAME: what it provides besides; what it requires; what it recommends`, all of
    /// which come.
    fn resolved(packages: &[&str]) -> BatchResolution {
        let (mut rows, mut printed) = (Vec::new(), String::new());
        for (name, lists) in packages.iter().map(|package| package.split_once(':').unwrap()) {
            let lists: Vec<String> = lists
                .split(';')
                .chain(["", ""])
                .map(|list| list.trim().replace(", ", "\n"))
                .collect();
            printed += &format!(
                "={name}-1-1.noarch\n=provides\n{name} = 1-1\n{}\n=requires\n{}\n=recommends\n{}\n=\n\n",
                lists[0], lists[1], lists[2]
            );
            rows.push(TransactionRow {
                action: Action::Create,
                is_downgrade: false,
                name: name.into(),
                arch: "noarch".into(),
                version: "1-1".into(),
            });
        }
        BatchResolution {
            incoming: IncomingPackage::parse_all(rows, &printed).unwrap(),
            ..BatchResolution::default()
        }
    }

    fn names_for(resolved: &BatchResolution, name: &str) -> Option<String> {
        Some(
            resolved
                .rows_for(&[name.to_owned()])?
                .into_iter()
                .map(|row| row.name)
                .collect::<Vec<_>>()
                .join(" "),
        )
    }

    #[test]
    fn each_task_gets_its_own_dependencies() {
        let all = resolved(&[
            "web:; libweb.so.1()(64bit), /bin/sh",
            "libweb: libweb.so.1()(64bit); zlib >= 1",
            "zlib:",
            "shop:; zlib",
            "tool:",
        ]);
        for (name, expected) in
            [("web", "web libweb zlib"), ("shop", "zlib shop"), ("tool", "tool")]
        {
            assert_eq!(names_for(&all, name).as_deref(), Some(expected));
        }
        assert_eq!(names_for(&all, "nowhere"), None);
    }

    #[test]
    fn uncertain_results_are_not_reported() {
        let mut all = resolved(&[
            "blog:; smtp-server",
            "mail: smtp-server",
            "web:; (web-selinux(noarch) if (policy or mail))",
            "own:; smtp-server, mail, (docs if never)",
            "tool:;; mail",
            "shop:; perl(Cart)",
            "cart: perl(Cart)",
        ]);
        all.installed.insert("perl(Cart)".into());
        for name in ["blog", "web", "tool", "shop"] {
            assert_eq!(names_for(&all, name), None, "{name}");
        }
        assert_eq!(
            names_for(&all, "own").as_deref(),
            Some("mail own"),
            "it brings the one that is in doubt anyway"
        );
        all.installs_recommends = true;
        assert_eq!(names_for(&all, "tool").as_deref(), Some("mail tool"));
    }

    #[test]
    fn unexplained_package_invalidates_the_result() {
        let mut all =
            resolved(&["web:; (fonts(x86-64) or other)", "fonts: fonts(x86-64)", "web-langpack:"]);
        all.requested.insert("web".into());
        assert!(!all.has_reason_for_every_package());
        all.requested.insert("web-langpack".into());
        assert!(all.has_reason_for_every_package());
    }
}
