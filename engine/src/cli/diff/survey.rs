//! Finds out, without evaluating anything, which playbooks the changed files may affect, and with which
//! inventories they run. It parses both revisions, so it runs in the sandbox.

mod dependencies;
mod idle_roles;
mod index;
mod inline_variables;
mod inventories;
mod layout;
mod plaintexts;
mod projects;
mod reach;
mod references;
mod roles;
mod syntax;
mod targets;

use crate::cli::diff::System;
use crate::cli::setup::config::Config;
use dependencies::RoleUpdate;
use formats::paths::normalize;
use index::Index;
use inventories::Sources;
use inventory::{Inventory, ReadOptions};
use layout::Owner;
pub(super) use plaintexts::Plaintext;
use plan::review::Problem;
use reach::{Playbooks, Reach, Tracer};
pub(super) use roles::StandaloneRole;
use run::declarations::ChangedVariables;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

/// A larger file is data that refers to nothing.
const MAX_SCANNED_BYTES: u64 = 4 << 20;

/// The copy of a revision.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Revision {
    pub(super) root: PathBuf,
    /// Where the copy is moved for its evaluation. Absolute paths in options start with this.
    pub(super) evaluated_at: PathBuf,
    pub(super) files: Vec<PathBuf>,
}

/// Whether to look for the inventories and playbooks that the command line does not name.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum Discovery {
    Never,
    /// Only if the defaults of other commands, `site.yaml` and the configured inventory, select nothing.
    WithoutDefaults,
    Always,
}

/// What to survey. Paths are relative to the repository.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SurveyRequest {
    /// The base revision and the new one.
    pub(super) revisions: [Revision; 2],
    pub(super) changed: Vec<PathBuf>,
    /// The submodules of which the clone lacks a commit.
    pub(super) missing_submodules: BTreeSet<PathBuf>,
    /// The working directory.
    pub(super) directory: PathBuf,
    pub(super) discovery: Discovery,
    /// True if the evaluation may find roles that are not in the repository.
    pub(super) has_installed_roles: bool,
    /// The inventory and playbooks on the command line, which are not discovered.
    pub(super) inventory: Sources,
    pub(super) playbooks: Vec<PathBuf>,
    /// The files that apply to every playbook, such as those of `-e`.
    pub(super) global_files: Vec<PathBuf>,
}

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Survey {
    pub(super) scopes: Vec<Scope>,
    /// False if the only scope is that of the command line.
    pub(super) is_discovered: bool,
    pub(super) files: BTreeMap<PathBuf, FileNote>,
    /// The secrets that must be masked before the revisions are surveyed again and evaluated.
    pub(super) plaintexts: Vec<Plaintext>,
    /// The roles of a repository that has no project to use them.
    pub(super) standalone_roles: Vec<StandaloneRole>,
    /// The roles of a repository that has a project. They stand alone if it says nothing about a change.
    pub(super) fallback_roles: Vec<StandaloneRole>,
    /// The setting [`System::KEY`] of the new revision.
    pub(super) stated_system: Option<String>,
    /// The directories of the roles whose tasks cannot differ, nor affect any other task.
    pub(super) idle_roles: BTreeSet<PathBuf>,
}

impl Survey {
    /// `project` is the directory in which the revisions are evaluated.
    pub(super) fn changed_variables(&self, project: &Path) -> ChangedVariables {
        let files = self.files.keys().map(|path| project.join(path)).collect();
        let mut all = ChangedVariables { files, ..ChangedVariables::default() };
        for (name, variable) in self.files.values().flat_map(|note| &note.variables) {
            all.names.insert(name.clone());
            all.with_readers.extend(variable.has_readers.then(|| name.clone()));
            all.dependents.extend(variable.dependents.iter().cloned());
        }
        all
    }
}

/// How the project uses a changed variable.
#[derive(Serialize, Deserialize)]
pub(super) struct VariableNote {
    /// The variable, and those that are derived from it.
    pub(super) dependents: BTreeSet<String>,
    /// True if a task, a template or another variable names it.
    pub(super) has_readers: bool,
}

/// Playbooks to evaluate with one inventory.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Scope {
    /// The project directory, to which the other paths are relative.
    pub(super) directory: PathBuf,
    /// The inventory of the base revision and of the new one, if they have it.
    pub(super) inventory: [Option<Sources>; 2],
    /// `None` for the playbooks on the command line.
    pub(super) targets: Option<Vec<Target>>,
    /// The roles whose tasks are left out, relative to the repository.
    pub(super) idle_roles: BTreeSet<PathBuf>,
    /// All playbooks of the project that are run on their own, relative to the repository.
    pub(super) entry_points: Vec<PathBuf>,
    /// The hosts whose groups or inline variables differ, if those are known.
    pub(super) changed_hosts: Option<BTreeSet<String>>,
    pub(super) is_inventory_changed: bool,
    /// The number of its hosts, if all changes are to the variables of groups and hosts that it lacks.
    pub(super) foreign_size: Option<usize>,
    /// True if the directory has `group_vars` or `host_vars`, but no playbook or inventory to use them.
    pub(super) has_detached_variables: bool,
}

/// A playbook that is evaluated independently of others.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Target {
    pub(super) playbook: PathBuf,
    /// The only hosts that may be affected.
    pub(super) hosts: Option<Vec<String>>,
}

/// What is known about a changed file before the evaluation.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct FileNote {
    /// The playbooks that may use it, or that it imports.
    pub(super) playbooks: BTreeSet<PathBuf>,
    /// True if it holds nothing but variables, and they can be read.
    pub(super) has_only_variables: bool,
    /// Its changed variables.
    pub(super) variables: BTreeMap<String, VariableNote>,
    /// The files that mention its changed variables.
    pub(super) readers: BTreeSet<PathBuf>,
    /// The group or host whose variables it holds.
    pub(super) owner: Option<String>,
    /// True if hosts besides the owner's may use those variables.
    pub(super) affects_other_hosts: bool,
    pub(super) is_inventory: bool,
    pub(super) is_playbook: bool,
    /// The roles from outside the repository that it updates.
    pub(super) role_updates: Vec<RoleUpdate>,
    /// A playbook in a directory above it that needs such roles, if it belongs to no role, host or group.
    pub(super) external_role_user: Option<PathBuf>,
    /// True if an inventory variable holds its path.
    pub(super) is_named_by_variable: bool,
    /// The host patterns of its own plays, and of the plays that use it if those are known.
    pub(super) patterns: BTreeSet<String>,
    /// The host patterns of its playbooks that have a default which `-e` is meant to override.
    pub(super) open_patterns: Vec<(PathBuf, String)>,
    /// The variables that are the whole host pattern of a play in its playbooks.
    pub(super) pattern_variables: BTreeSet<String>,
    /// The Jinja syntax error that only the new revision has.
    pub(super) syntax_error: Option<Problem>,
    /// True if only its comments or formatting have changed.
    pub(super) has_same_data: bool,
    /// True for documentation and the files of other tools.
    pub(super) is_auxiliary: bool,
}

impl Revision {
    /// Returns the text of a file, or `None` if the revision lacks it.
    fn read(&self, path: &Path) -> Option<String> {
        let path = self.root.join(path);
        let metadata =
            path.symlink_metadata().ok().filter(|found| found.len() <= MAX_SCANNED_BYTES)?;
        if metadata.is_symlink() && !language::confinement::may_read(&path) {
            return None;
        }
        let bytes = std::fs::read(path).ok().filter(|bytes| !bytes.contains(&0))?;
        Some(
            String::from_utf8(bytes)
                .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()),
        )
    }

    /// Parses a YAML file, whichever of the two extensions it has.
    fn parse(&self, stem: &Path) -> Option<(PathBuf, language::yaml::Node)> {
        ["yml", "yaml"].iter().find_map(|extension| {
            let path = stem.with_extension(extension);
            let root = references::parse(&path, &self.read(&path)?)?;
            Some((path, root))
        })
    }

    /// Returns the settings of the project in `directory`.
    fn config(&self, directory: &Path) -> Config {
        let named = std::env::var_os("ANSIBLE_CONFIG").map(|path| self.locate(Path::new(&path)));
        let candidates = named.into_iter().flat_map(|path| [path.join("ansible.cfg"), path]);
        let own = self.root.join(directory).join("ansible.cfg");
        Config::from_file(candidates.chain([own]).find(|path| path.is_file()))
    }

    /// Returns where a path that is meant for the evaluation is now.
    fn locate(&self, path: &Path) -> PathBuf {
        path.strip_prefix(&self.evaluated_at)
            .map_or_else(|_| path.to_owned(), |path| self.root.join(path))
    }

    /// Reads an inventory. Returns `None` if its hosts or groups are not certain.
    fn read_inventory(&self, directory: &Path, sources: &Sources) -> Option<Inventory> {
        let paths: Vec<PathBuf> = sources
            .iter()
            .map(|source| normalize(&self.locate(&self.root.join(directory).join(source))))
            .collect();
        let relative: Option<Vec<&Path>> = paths
            .iter()
            .map(|path| path.strip_prefix(&self.root).ok().filter(|_| path.exists()))
            .collect();
        let relative = relative?;
        let is_dynamic = |text: String| {
            text.starts_with("#!")
                || text.starts_with("$ANSIBLE_VAULT")
                || text
                    .lines()
                    .any(|line| line.starts_with("plugin:") && !line.contains("constructed"))
        };
        if self
            .files
            .iter()
            .filter(|file| is_source(file, &relative))
            .any(|file| self.read(file).is_none_or(is_dynamic))
        {
            return None;
        }
        let sources: Sources = paths.iter().map(|path| path.display().to_string()).collect();
        Inventory::read_deferring_var_errors(&sources, &ReadOptions::default()).ok()
    }
}

impl SurveyRequest {
    pub(super) fn survey(&self) -> Survey {
        let files: BTreeSet<&Path> = self
            .revisions
            .iter()
            .flat_map(|revision| &revision.files)
            .map(PathBuf::as_path)
            .collect();
        let index = self.build_index(&files);
        let tracer = Tracer::new(&index);
        let (notes, reaches): (Vec<_>, Vec<_>) =
            self.changed.iter().map(|path| self.trace(&tracer, path)).unzip();
        let external_role_users =
            tracer.trace_external_roles(index.external_roles.iter()).playbooks;
        let inventory_files = inventories::find_files(&self.revisions, &index);
        let is_discovered = match self.discovery {
            Discovery::Never => false,
            Discovery::WithoutDefaults => !self.has_defaults(&index),
            Discovery::Always => true,
        };
        let mut scopes = if is_discovered {
            self.discover(&tracer, &files, &inventory_files, &reaches)
        } else {
            let inventory = [Some(self.inventory.clone()), Some(self.inventory.clone())];
            vec![Scope { directory: self.directory.clone(), inventory, ..Scope::default() }]
        };
        let mut files: BTreeMap<PathBuf, FileNote> =
            self.changed.iter().cloned().zip(notes).collect();
        let mut sources: Vec<PathBuf> =
            scopes.iter().flat_map(|scope| self.inventory_paths(scope)).collect();
        sources.extend(inventory_files.concat().into_iter().map(Path::to_owned));
        for scope in &mut scopes {
            let sources = self.inventory_paths(scope);
            scope.is_inventory_changed = self.changed.iter().any(|path| is_source(path, &sources));
        }
        for path in &self.changed {
            let Some(note) = files.get_mut(path) else { continue };
            note.is_inventory = is_source(path, &sources);
            if note.is_inventory {
                self.add_inventory_variables(&tracer, path, note);
            } else if !note.is_playbook && note.owner.is_none() && index.role_of(path).is_none() {
                let mut users = external_role_users.iter();
                let user = users.find(|user| path.starts_with(layout::parent(user)));
                note.external_role_user = user.map(|user| user.to_path_buf());
                note.is_auxiliary &= user.is_none_or(|user| {
                    !layout::is_nested_dotfile(path) || path.parent() == user.parent()
                });
            }
        }
        let plaintexts = plaintexts::find(&self.revisions, &self.changed);
        let is_unspecified =
            is_discovered && self.inventory.is_empty() && self.playbooks.is_empty();
        let has_only_roles =
            || inventory_files[1].is_empty() && roles::is_published(&self.revisions[1]);
        let has_project = !scopes.is_empty() && !has_only_roles();
        let roles = if is_unspecified { roles::find(self) } else { Vec::new() };
        let (fallback_roles, standalone_roles) =
            if has_project { (roles, Vec::new()) } else { (Vec::new(), roles) };
        let stated_system = scopes.iter().find_map(|scope| {
            self.revisions[1].config(&scope.directory).text(System::VARIABLE, "engine", System::KEY)
        });
        let idle_roles = idle_roles::find(self, &index, &files).unwrap_or_default();
        Survey {
            scopes,
            is_discovered,
            files,
            plaintexts,
            standalone_roles,
            fallback_roles,
            stated_system,
            idle_roles,
        }
    }

    /// Adds the changed variables of an inventory file, if it can be read on its own.
    fn add_inventory_variables(&self, tracer: &Tracer<'_>, path: &Path, note: &mut FileNote) {
        let sources = vec![path.display().to_string()];
        let read = |revision: &Revision| revision.read_inventory(Path::new(""), &sources);
        if let [Some(old), Some(new)] = self.revisions.each_ref().map(read) {
            for name in inline_variables::changed_in_inventory(&[old, new]) {
                note.variables.insert(name.clone(), tracer.describe_variable(name));
            }
        }
    }

    /// Returns true if there is a playbook, and it may have hosts, without any discovery.
    fn has_defaults(&self, index: &Index<'_>) -> bool {
        let head = &self.revisions[1];
        let sources = if self.inventory.is_empty() {
            inventories::configured(head, &self.directory)
        } else {
            self.inventory.clone()
        };
        let locate = |path: &Path| head.locate(&head.root.join(&self.directory).join(path));
        let beside_sources = sources.iter().map(|source| locate(Path::new(source)));
        let beside_sources = beside_sources
            .map(|path| if path.is_dir() { path } else { layout::parent(&path).to_owned() });
        let directories = [locate(Path::new(""))].into_iter().chain(beside_sources);
        let mut playbooks: Vec<PathBuf> = self.playbooks.iter().map(|path| locate(path)).collect();
        if playbooks.is_empty() {
            playbooks.extend(
                directories
                    .flat_map(|path| ["site.yaml", "site.yml"].map(|name| path.join(name)))
                    .find(|path| path.is_file()),
            );
        }
        let may_run_locally = |path: &PathBuf| {
            let known = path
                .strip_prefix(&head.root)
                .ok()
                .and_then(|path| index.playbooks.get_key_value(path));
            known.is_none_or(|(path, _)| {
                let mut patterns = index
                    .with_imports(path)
                    .into_iter()
                    .flat_map(|path| &index.playbooks[path].patterns);
                patterns.any(|pattern| {
                    pattern.contains('{')
                        || inventory::LOCALHOST_NAMES.iter().any(|name| pattern.contains(name))
                })
            })
        };
        playbooks.iter().any(|path| !sources.is_empty() || may_run_locally(path))
    }

    /// Returns the inventory sources of a scope that are in the repository, relative to its root.
    fn inventory_paths(&self, scope: &Scope) -> Vec<PathBuf> {
        let head = &self.revisions[1];
        let in_repository = |source: &String| {
            let path = normalize(&head.locate(&head.root.join(&scope.directory).join(source)));
            path.strip_prefix(&head.root).ok().map(Path::to_owned)
        };
        scope.inventory.iter().flatten().flatten().filter_map(in_repository).collect()
    }

    fn build_index<'a>(&'a self, files: &BTreeSet<&'a Path>) -> Index<'a> {
        let ([base, head], mut index) = (&self.revisions, Index::new(files));
        index.has_installed_roles = self.has_installed_roles;
        for (revision, paths) in [(head, &head.files), (base, &self.changed)] {
            for path in paths.iter().filter(|path| !layout::is_auxiliary(path)) {
                if let Ok(target) = revision.root.join(path).read_link() {
                    index.add_link(path, &normalize(&layout::parent(path).join(target)));
                }
                if let Some(text) = revision.read(path) {
                    index.add_file(path, &text);
                }
            }
        }
        index
    }

    fn trace<'a>(&self, tracer: &Tracer<'a>, path: &'a Path) -> (FileNote, Reach<'a>) {
        let index = tracer.index;
        let parse = |revision: &Revision| {
            references::parse(path, &revision.read(path).filter(|_| layout::is_yaml(path))?)
        };
        let roots = self.revisions.each_ref().map(parse);
        let mut note = FileNote {
            has_same_data: matches!(&roots, [Some(old), Some(new)] if references::is_same_data(old, new)),
            is_auxiliary: layout::is_auxiliary(path),
            is_playbook: index.playbooks.contains_key(path),
            syntax_error: syntax::new_error(&self.revisions, path),
            role_updates: dependencies::of_requirements(path, &roots),
            owner: layout::owner(path)
                .map(|(Owner::Group(name) | Owner::Host(name))| name.to_owned()),
            ..FileNote::default()
        };
        let has_visible_variables = index.variable_files.contains(path)
            && roots.iter().zip(&self.revisions).all(|(root, revision)| {
                root.as_ref().map_or_else(
                    || !revision.root.join(path).exists(),
                    |root| root.as_map().is_some(),
                )
            });
        if self.missing_submodules.contains(path) {
            note.role_updates.extend(dependencies::of_submodule(path, &index.external_roles));
        }
        let mut reach = Reach::default();
        if !note.role_updates.is_empty() {
            let roles = note.role_updates.iter().flat_map(|update| &update.roles);
            reach = tracer.trace_external_roles(roles);
        } else if self.global_files.iter().any(|file| file == path) {
            reach.playbooks = tracer.all_playbooks();
        } else if has_visible_variables {
            let [old, new]: [HashMap<_, _>; 2] =
                roots.each_ref().map(|root| root.iter().flat_map(references::entries).collect());
            let is_changed = |name: &&&str| {
                old.get(*name)
                    .zip(new.get(*name))
                    .is_none_or(|(old, new)| !references::is_same_data(old, new))
            };
            let names: Vec<String> = old
                .keys()
                .chain(new.keys())
                .filter(is_changed)
                .map(|name| (*name).to_owned())
                .collect();
            note.has_same_data = names.is_empty();
            note.has_only_variables = true;
            note.variables =
                names.iter().map(|name| (name.clone(), tracer.describe_variable(name))).collect();
            if !names.is_empty() {
                tracer.trace_variables(path, &names, &mut reach);
            }
        } else if !note.is_auxiliary || index.role_of(path).is_none() {
            reach = tracer.trace_file(path);
            let names = inline_variables::changed(&roots).into_iter();
            note.variables =
                names.map(|name| (name.to_owned(), tracer.describe_variable(name))).collect();
        }
        let owned = reach.by_owner.iter().flat_map(|(_, playbooks)| playbooks);
        let playbooks =
            reach.playbooks.iter().chain(owned).copied().chain(index.with_imports(path));
        note.playbooks = playbooks.map(Path::to_owned).collect();
        for path in &note.playbooks {
            let patterns = index
                .playbooks
                .get(path.as_path())
                .into_iter()
                .flat_map(|playbook| &playbook.patterns);
            note.pattern_variables.extend(patterns.clone().filter_map(|it| only_variable(it)));
            let open = patterns.filter(|pattern| {
                pattern.contains("default(") && !pattern.contains("default('all')")
            });
            note.open_patterns.extend(open.map(|pattern| (path.clone(), pattern.clone())));
        }
        note.is_named_by_variable = note.owner.is_none() && !reach.by_owner.is_empty();
        note.patterns =
            reach.plays.iter().flat_map(|plays| plays.values()).flatten().cloned().collect();
        note.patterns
            .extend(index.playbooks.get(path).into_iter().flat_map(|it| it.patterns.clone()));
        note.affects_other_hosts = !reach.playbooks.is_empty();
        note.readers = reach.readers.iter().copied().map(Path::to_owned).collect();
        (note, reach)
    }

    fn discover<'a>(
        &'a self,
        tracer: &Tracer<'a>,
        files: &BTreeSet<&Path>,
        inventory_files: &[Vec<&Path>; 2],
        reaches: &[Reach<'a>],
    ) -> Vec<Scope> {
        let changed = self.changed.iter().map(PathBuf::as_path).collect();
        let mut entries = projects::entry_points(tracer.index, &changed);
        let mut projects =
            projects::by_directory(entries.clone(), files, &inventory_files.concat());
        let directories: Vec<&Path> = projects.keys().copied().collect();
        if !self.inventory.is_empty() || !self.playbooks.is_empty() {
            entries.retain(|path| path.starts_with(&self.directory));
            projects = BTreeMap::from([(self.directory.as_path(), entries)]);
        } else if projects.keys().any(|directory| directory.starts_with(&self.directory)) {
            projects.retain(|directory, _| directory.starts_with(&self.directory));
        }
        let mut scopes = Vec::new();
        for (directory, playbooks) in projects {
            let found = [0, 1].map(|side| {
                if !self.inventory.is_empty() {
                    return vec![self.inventory.clone()];
                }
                let is_in_inner_project = |file: &Path| {
                    directories
                        .iter()
                        .any(|other| !directory.starts_with(other) && file.starts_with(other))
                };
                let (mut own, inner): (Vec<&Path>, Vec<&Path>) = inventory_files[side]
                    .iter()
                    .filter(|file| file.starts_with(directory))
                    .partition(|file| !is_in_inner_project(file));
                if own.is_empty() {
                    own = inner;
                }
                let own: Vec<&Path> =
                    own.iter().filter_map(|file| file.strip_prefix(directory).ok()).collect();
                inventories::group(&own, inventories::configured(&self.revisions[side], directory))
            });
            let mut users = tracer.index.playbooks.keys().chain(inventory_files.iter().flatten());
            let is_beside = |source: &String| {
                Path::new(source).iter().count() < 2
                    && !self.revisions[1].root.join(directory).join(source).is_dir()
            };
            let has_detached_variables = users.all(|path| layout::parent(path) != directory)
                && !found.iter().flatten().flatten().any(is_beside)
                && ["group_vars", "host_vars"]
                    .iter()
                    .any(|name| tracer.index.is_unlinked_directory(&directory.join(name)));
            for inventory in inventories::pair(found) {
                let mut scope = Scope {
                    directory: directory.to_owned(),
                    inventory,
                    entry_points: playbooks.iter().map(|path| path.to_path_buf()).collect(),
                    has_detached_variables,
                    ..Scope::default()
                };
                if self.playbooks.is_empty() {
                    self.select_targets(tracer, &mut scope, &playbooks, reaches);
                }
                scopes.push(scope);
            }
        }
        scopes
    }

    fn select_targets<'a>(
        &self,
        tracer: &Tracer<'a>,
        scope: &mut Scope,
        playbooks: &Playbooks<'a>,
        reaches: &[Reach<'a>],
    ) {
        let (directory, sources) = (&scope.directory, self.inventory_paths(scope));
        let is_inventory_changed = self.changed.iter().any(|path| is_source(path, &sources));
        // A `constructed` inventory derives groups from variables.
        let may_differ =
            is_inventory_changed || self.changed.iter().any(|path| layout::owner(path).is_some());
        let read = |side: usize| {
            self.revisions[side].read_inventory(directory, scope.inventory[side].as_ref()?)
        };
        let inventories =
            read(1).and_then(|new| Some([if may_differ { read(0)? } else { new.clone() }, new]));
        let (mut targets, changed_hosts) =
            targets::select(tracer, playbooks, reaches, inventories.as_ref());
        if self.changed.contains(&directory.join("ansible.cfg"))
            || scope.inventory[0] != scope.inventory[1]
            || is_inventory_changed && inventories.is_none()
        {
            targets = playbooks.iter().map(|path| (*path, None)).collect();
        } else if targets.is_empty() && is_inventory_changed {
            // Any playbook reveals the inventory's mistakes.
            targets.extend(playbooks.first().map(|path| (*path, None)));
        }
        let target = |(path, hosts): (&Path, Option<BTreeSet<String>>)| Target {
            playbook: path.strip_prefix(directory).unwrap_or(path).to_owned(),
            hosts: hosts.map(Vec::from_iter),
        };
        scope.targets = Some(targets.into_iter().map(target).collect());
        let is_foreign = |path: &PathBuf| {
            let mut both = inventories.iter().flatten();
            match layout::owner(path) {
                Some(Owner::Group(name)) => both.all(|it| !it.groups.contains_key(name)),
                Some(Owner::Host(name)) => both.all(|it| !it.hosts.contains_key(name)),
                None => layout::is_auxiliary(path),
            }
        };
        let new = inventories.as_ref().map(|[_, new]| new);
        scope.foreign_size =
            new.filter(|_| self.changed.iter().all(is_foreign)).map(|new| new.hosts.len());
        scope.changed_hosts = inventories.map(|_| changed_hosts);
    }
}

/// Returns true if a file lists hosts for one of these inventory sources.
fn is_source(file: &Path, sources: &[impl AsRef<Path>]) -> bool {
    sources.iter().any(|source| file.starts_with(source))
        && layout::owner(file).is_none()
        && !layout::is_auxiliary(file)
}

/// Returns `target` for the host pattern `{{ target }}`.
fn only_variable(pattern: &str) -> Option<String> {
    let expression = pattern.trim().strip_prefix("{{")?.strip_suffix("}}")?.trim();
    let name = expression
        .strip_suffix("mandatory")
        .map_or(expression, |it| it.trim_end_matches([' ', '|']));
    (!name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || c == '_'))
        .then(|| name.to_owned())
}
