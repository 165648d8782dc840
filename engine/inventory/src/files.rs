//! Reads `group_vars/` and `host_vars/`, which contain files or directories named after groups and
//! hosts.

use super::origins::Owner;
use super::{Inventory, PlaybookVars, UnreadableVars, Var, Vars};
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use language::vault::{SopsVars, Vault};
use language::{offline, yaml};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// The extensions of variable files. If several files exist for a name, the first extension wins.
const EXTENSIONS: [&str; 4] = ["", ".yml", ".yaml", ".json"];
/// The extensions of the other files that people keep in these directories.
const DOCUMENT_EXTENSIONS: [&str; 5] = ["adoc", "license", "md", "rst", "txt"];

/// The files of one `group_vars/` and one `host_vars/`, by group and host.
#[derive(Debug, Clone, Default)]
pub(super) struct VarsDirs {
    /// The directory that contains both.
    pub(super) parent: PathBuf,
    groups: IndexMap<String, Vec<PathBuf>>,
    hosts: IndexMap<String, Vec<PathBuf>>,
    vault: Arc<Vault>,
    sops: SopsVars,
}

impl VarsDirs {
    /// Lists the files in a directory's `group_vars/` and `host_vars/`, without reading them.
    pub(super) fn scan(directory: &Path, vault: &Arc<Vault>) -> Result<VarsDirs> {
        let sops = SopsVars::from_config()?;
        Ok(VarsDirs {
            parent: directory.to_owned(),
            groups: files_by_name(&directory.join("group_vars"), &sops)?,
            hosts: files_by_name(&directory.join("host_vars"), &sops)?,
            vault: vault.clone(),
            sops,
        })
    }

    /// Returns the names of the groups that have files.
    pub(super) fn group_names(&self) -> impl Iterator<Item = &String> {
        self.groups.keys()
    }

    /// Reads a group's variables, appending any warnings to `warnings`.
    pub(super) fn read_group_vars(
        &self,
        name: &str,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Vars> {
        self.groups.get(name).map_or(Ok(Vars::default()), |paths| self.read_paths(paths, warnings))
    }

    /// Reads a host's variables, appending any warnings to `warnings`.
    pub(super) fn read_host_vars(
        &self,
        name: &str,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Vars> {
        self.hosts.get(name).map_or(Ok(Vars::default()), |paths| self.read_paths(paths, warnings))
    }

    /// Returns the definitions of one variable in the files of a host or group, in reading order.
    pub(super) fn definitions(&self, owner: &Owner, name: &str) -> Result<Vec<Var>> {
        let paths = match owner {
            Owner::Host(host) => self.hosts.get(host),
            Owner::Group(group) => self.groups.get(group),
        };
        let mut vars = Vec::new();
        // The warnings were reported when the files were first read.
        let mut warnings = Vec::new();
        for file in
            self.files_in_order(paths.map(Vec::as_slice).unwrap_or_default(), &mut warnings)?
        {
            vars.extend(read_file(&file, &self.vault, &mut warnings)?.get(name).cloned());
        }
        Ok(vars)
    }

    /// Reads the variables of every group and host that has a file here, and returns the errors
    /// separately.
    pub(super) fn read_all(&self) -> (PlaybookVars, UnreadableVars) {
        let (mut vars, mut unreadable) = (PlaybookVars::default(), UnreadableVars::default());
        for (files, loaded, errors) in [
            (&self.groups, &mut vars.groups, &mut unreadable.groups),
            (&self.hosts, &mut vars.hosts, &mut unreadable.hosts),
        ] {
            for (name, paths) in files {
                match self.read_paths(paths, &mut vars.warnings) {
                    Ok(found) => _ = loaded.insert(name.clone(), Arc::new(found)),
                    Err(error) => _ = errors.insert(name.clone(), *error),
                }
            }
        }
        (vars, unreadable)
    }

    /// Reads the variables in the files and directories of one group or host.
    fn read_paths(&self, paths: &[PathBuf], warnings: &mut Vec<Diagnostic>) -> Result<Vars> {
        let mut vars = Vars::default();
        for file in self.files_in_order(paths, warnings)? {
            vars.extend(read_file(&file, &self.vault, warnings)?);
        }
        Ok(vars)
    }

    /// Returns the files of one group or host; later files take precedence. In Ansible, a separate
    /// plugin reads SOPS files, so their names do not decide whether they override plain files.
    fn files_in_order(
        &self,
        paths: &[PathBuf],
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Vec<PathBuf>> {
        let (mut plain, mut top_level_sops_files, mut nested_sops_files) =
            (Vec::new(), Vec::new(), Vec::new());
        for path in paths {
            visit_files(path, &mut |file| {
                let is_nested = file != path.as_path();
                let name = file.file_name().unwrap_or_default().to_string_lossy();
                if self.sops.stem(&name).is_none() {
                    plain.push(file.to_owned());
                } else if self.sops.should_read(file, is_nested, warnings)? {
                    let list =
                        if is_nested { &mut nested_sops_files } else { &mut top_level_sops_files };
                    list.push(file.to_owned());
                }
                Ok(())
            })?;
        }
        Ok(if self.sops.yields_to_plain_files() {
            [top_level_sops_files, nested_sops_files, plain].concat()
        } else {
            [plain, top_level_sops_files, nested_sops_files].concat()
        })
    }
}

impl Inventory {
    /// Returns true for a file such as `group_vars/web.license` or `host_vars/README.md`. It is read
    /// in case a task adds a group or host of that name, but is probably not a variables file.
    pub fn is_stray_variables_file(&self, path: &Path) -> bool {
        let Some(name) = path.file_name().and_then(|name| name.to_str()) else { return false };
        let is_in = |directory: &str| path.parent().is_some_and(|dir| dir.ends_with(directory));
        let has_other_extension = name.contains('.')
            && !EXTENSIONS.iter().any(|known| !known.is_empty() && name.ends_with(known));
        has_other_extension
            && (is_in("group_vars") && !self.groups.contains_key(name)
                || is_in("host_vars") && !self.hosts.contains_key(name))
    }
}

/// Returns the sorted entry names of a directory, or an empty list if it does not exist.
pub(super) fn sorted_entry_names(directory: &Path) -> Result<Vec<String>> {
    let read_error = |e: std::io::Error| {
        Box::new(
            Diagnostic::input(format!("cannot read the directory `{}`", directory.display()))
                .note(e.to_string()),
        )
    };
    let entries = match fs::read_dir(directory) {
        Err(e)
            if matches!(
                e.kind(),
                std::io::ErrorKind::NotFound | std::io::ErrorKind::NotADirectory
            ) =>
        {
            return Ok(Vec::new());
        }
        entries => entries.map_err(read_error)?,
    };
    let mut names = Vec::new();
    for entry in entries {
        if let Ok(name) = entry.map_err(read_error)?.file_name().into_string() {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

/// Lists a directory of variable files, without hidden files and backups.
fn variable_file_names(directory: &Path) -> Result<Vec<String>> {
    let mut names = sorted_entry_names(directory)?;
    names.retain(|name| !name.starts_with('.') && !name.ends_with('~'));
    language::files::pinned::record_listing(directory, names.join("/"));
    Ok(names)
}

/// Maps each group or host name in a directory to its files: the first of `web`, `web.yml`,
/// `web.yaml` and `web.json`, followed by any SOPS-encrypted files.
fn files_by_name(directory: &Path, sops: &SopsVars) -> Result<IndexMap<String, Vec<PathBuf>>> {
    let mut best_by_name: IndexMap<String, (usize, PathBuf)> = IndexMap::new();
    let names = variable_file_names(directory)?;
    let mut consider = |name: &str, rank: usize, file: &str| {
        let entry =
            best_by_name.entry(name.to_owned()).or_insert_with(|| (rank, directory.join(file)));
        if rank < entry.0 {
            *entry = (rank, directory.join(file));
        }
    };
    let mut sops_files: IndexMap<String, Vec<PathBuf>> = IndexMap::new();
    for file in &names {
        if let Some(name) = sops.stem(file) {
            sops_files.entry(name.to_owned()).or_default().push(directory.join(file));
            continue;
        }
        for (rank, extension) in EXTENSIONS.iter().enumerate() {
            if let Some(name) = file.strip_suffix(extension).filter(|n| !n.is_empty()) {
                consider(name, rank, file);
            }
        }
    }
    let mut files: IndexMap<String, Vec<PathBuf>> =
        best_by_name.into_iter().map(|(name, (_, path))| (name, vec![path])).collect();
    sops_files.into_iter().for_each(|(name, paths)| files.entry(name).or_default().extend(paths));
    Ok(files)
}

/// Calls `visit` for a file, or for each variable file below a directory, in order.
fn visit_files(path: &Path, visit: &mut dyn FnMut(&Path) -> Result<()>) -> Result<()> {
    if !path.is_dir() {
        return visit(path);
    }
    for name in &variable_file_names(path)? {
        let child = path.join(name);
        let extension = Path::new(name)
            .extension()
            .map(|e| format!(".{}", e.to_string_lossy()))
            .unwrap_or_default();
        if (child.is_dir() && extension.is_empty())
            || ((child.is_file() || offline::is_private(&child))
                && EXTENSIONS.contains(&extension.as_str()))
        {
            visit_files(&child, visit)?;
        }
    }
    Ok(())
}

fn read_file(path: &Path, vault: &Vault, warnings: &mut Vec<Diagnostic>) -> Result<Vars> {
    /// `engine diff` needs the same files for every playbook, and nothing can change them meanwhile.
    static PARSED: Mutex<BTreeMap<PathBuf, Vars>> = Mutex::new(BTreeMap::new());
    if !language::confinement::is_active() {
        return parse_or_substitute(path, vault, warnings);
    }
    let key = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    if let Some(vars) = lock(&PARSED).get(&key) {
        return Ok(vars.clone());
    }
    let vars = parse_or_substitute(path, vault, warnings)?;
    lock(&PARSED).insert(key, vars.clone());
    Ok(vars)
}

fn parse_or_substitute(path: &Path, vault: &Vault, warnings: &mut Vec<Diagnostic>) -> Result<Vars> {
    offline::without_use(|| parse_file(path, vault, warnings)).or_else(|error| {
        // As in a strict process, this is an error only if a host or group has the file's name.
        if path
            .extension()
            .is_some_and(|found| DOCUMENT_EXTENSIONS.iter().any(|name| found == *name))
            || path.ends_with("README")
        {
            return Err(error);
        }
        let (name, value) = offline::substitute_variables(error, path)?;
        Ok(Vars::from_iter([(name, Var::Source(value))]))
    })
}

fn parse_file(path: &Path, vault: &Vault, warnings: &mut Vec<Diagnostic>) -> Result<Vars> {
    let documents = yaml::parse(&vault.read_source(path)?)?;
    warnings.extend(documents.warnings);
    let Some(root) = documents.nodes.first().filter(|n| !n.is_null()) else {
        return Ok(Vars::default());
    };
    if let Some(second) = documents.nodes.get(1) {
        return Err(Box::new(
            Diagnostic::input("a variables file must contain only one YAML document")
                .at(second.place()),
        ));
    }
    let Some(pairs) = root.as_map() else {
        return Err(Box::new(
            Diagnostic::input("a variables file must be a dictionary")
                .at(root.place())
                .label(format!("this is {}", language::diagnostic::with_article(root.type_name()))),
        ));
    };
    Ok(pairs
        .iter()
        .map(|(key, value)| (key.raw_value().to_string(), Var::Source(value.clone())))
        .collect())
}
