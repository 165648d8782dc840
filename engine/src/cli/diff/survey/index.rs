//! Which playbooks may use which files and variables, in either revision.
//!
//! The index only selects what to evaluate, so it prefers too many users to too few.

use super::layout::{self, names, parent};
use super::references::{self, Reference, References, entries};
use formats::paths::normalize;
use language::yaml::Node;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::path::Path;

/// Something that uses, or is used by, others.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Item<'a> {
    File(&'a Path),
    /// The plays of a playbook that have this host pattern.
    Play(&'a Path, String),
    /// A role's directory.
    Role(&'a Path),
    /// A variable, as this file defines it.
    Definition(&'a Path, String),
    /// Anything that is referred to by name, such as a variable or a group.
    Named(Reference),
}

/// The host patterns of some plays, by their playbook.
pub(super) type Plays<'a> = BTreeMap<&'a Path, Vec<String>>;

/// A file that contains plays.
#[derive(Default)]
pub(super) struct Playbook<'a> {
    /// The host patterns of its own plays.
    pub(super) patterns: BTreeSet<String>,
    pub(super) imports: BTreeSet<&'a Path>,
    /// True if it does anything but import playbooks without variables or conditions.
    pub(super) has_own_content: bool,
}

#[derive(Default)]
pub(super) struct Index<'a> {
    pub(super) playbooks: BTreeMap<&'a Path, Playbook<'a>>,
    /// True if a role that the repository lacks may still be evaluated.
    pub(super) has_installed_roles: bool,
    /// The names of the roles that plays use, but that the repository lacks.
    pub(super) external_roles: BTreeSet<String>,
    pub(super) variable_files: HashSet<&'a Path>,
    /// The variables that tasks set or register.
    pub(super) task_variables: HashSet<String>,
    /// The texts of all `Reference::NamePart`s.
    name_parts: HashSet<String>,
    roles: HashSet<&'a Path>,
    /// The files in `group_vars`, by group.
    group_files: HashMap<&'a str, Vec<&'a Path>>,
    /// The variables that each file defines.
    definitions: HashMap<&'a Path, Vec<String>>,
    link_targets: HashSet<&'a Path>,
    /// Files and directories by their last component.
    by_name: HashMap<&'a str, BTreeSet<&'a Path>>,
    children: HashMap<&'a Path, BTreeSet<&'a Path>>,
    users: HashMap<Item<'a>, HashSet<Item<'a>>>,
    /// The items that mention a directory or template without saying that they read it.
    possible_users: HashMap<&'a Path, HashSet<Item<'a>>>,
    /// The results of `find_paths`.
    found_paths: HashMap<String, Vec<&'a Path>>,
}

impl<'a> Index<'a> {
    /// Creates an index of these files, without their content.
    pub(super) fn new(files: &BTreeSet<&'a Path>) -> Index<'a> {
        let mut index = Index::default();
        for file in files {
            index.roles.extend(layout::role_directory(file));
            if let Some(layout::Owner::Group(group)) = layout::owner(file) {
                index.group_files.entry(group).or_default().push(file);
            }
            for path in file.ancestors() {
                let Some(name) = names(path).next_back() else { break };
                if !index.children.entry(parent(path)).or_default().insert(path) {
                    break;
                }
                index.by_name.entry(name).or_default().insert(path);
            }
        }
        // A project may have a `tasks/main.yml` of its own.
        let is_project = |directory: &Path| {
            let has = |name: &&str| index.children.contains_key(directory.join(name).as_path());
            directory.ends_with("playbooks")
                || directory.as_os_str().is_empty()
                || !layout::is_below(directory, &["roles"])
                    && ["roles", "group_vars", "playbooks"].iter().any(has)
        };
        index.roles.retain(|directory| !is_project(directory));
        index
    }

    pub(super) fn role_of(&self, file: &'a Path) -> Option<&'a Path> {
        file.ancestors().skip(1).find(|directory| self.roles.contains(directory))
    }

    /// Records that a link's users also use its target.
    pub(super) fn add_link(&mut self, link: &'a Path, target: &Path) {
        let known = self.children.get(parent(target)).and_then(|entries| entries.get(target));
        if let Some(target) = known.copied() {
            self.link_targets.insert(target);
            self.users.entry(Item::File(target)).or_default().insert(Item::File(link));
        }
    }

    /// Returns true for a directory into which no link leads.
    pub(super) fn is_unlinked_directory(&self, path: &Path) -> bool {
        self.children.contains_key(path)
            && !self.link_targets.iter().any(|target| target.starts_with(path))
    }

    /// Returns the variables in a group's files, or `None` if one of them cannot be read.
    pub(super) fn group_variables(&self, group: &str) -> Option<Vec<String>> {
        let files = self.group_files.get(group).into_iter().flatten();
        Some(
            files
                .map(|file| self.definitions.get(file).cloned())
                .collect::<Option<Vec<_>>>()?
                .concat(),
        )
    }

    /// Adds one revision of a file.
    pub(super) fn add_file(&mut self, path: &'a Path, text: &str) {
        let mut found = References::new();
        let is_in_role = self.role_of(path).is_some();
        let may_be_playbook = layout::is_yaml(path) && !is_in_role && layout::owner(path).is_none();
        match layout::is_yaml(path).then(|| references::parse(path, text)).flatten() {
            Some(root) if root.as_map().is_some() && layout::holds_variables(path) => {
                self.variable_files.insert(path);
                self.add_definitions(path, &root);
            }
            Some(root) => {
                self.add_nested_definitions(path, &root);
                for item in root.as_list().unwrap_or(std::slice::from_ref(&root)) {
                    let found = references::of_entry(item);
                    let play = if may_be_playbook && root.as_list().is_some() {
                        self.add_play(path, item)
                    } else {
                        None
                    };
                    self.add_references(&play.unwrap_or(Item::File(path)), path, found);
                }
            }
            None => {
                references::scan_template(text, &mut found);
                let starts_play =
                    |line: &str| line.starts_with("- hosts:") || line.starts_with("  hosts:");
                let is_list = || text.lines().any(|line| line.starts_with("- "));
                if may_be_playbook && text.lines().any(starts_play) && is_list() {
                    self.playbooks.entry(path).or_default().has_own_content = true;
                }
            }
        }
        self.add_references(&Item::File(path), path, found);
    }

    /// Returns the items that contain a reference.
    pub(super) fn direct_users(&self, reference: Reference) -> impl Iterator<Item = &Item<'a>> {
        self.users.get(&Item::Named(reference)).into_iter().flatten()
    }

    /// Adds an entry of a playbook, and returns it if it is a play.
    fn add_play(&mut self, path: &'a Path, play: &Node) -> Option<Item<'a>> {
        let keys = || entries(play).map(|(key, _)| playbook::short_name(key));
        if !playbook::walk::is_playbook_entry(play) {
            return None;
        }
        let playbook = self.playbooks.entry(path).or_default();
        playbook.has_own_content |= keys().any(|key| !matches!(key, "import_playbook" | "name"));
        let hosts = play.get("hosts")?;
        let parts = hosts.as_list().unwrap_or(std::slice::from_ref(hosts));
        let pattern = parts.iter().filter_map(Node::as_str).collect::<Vec<_>>().join(",");
        playbook.patterns.insert(pattern.clone());
        Some(Item::Play(path, pattern))
    }

    fn add_definitions(&mut self, path: &'a Path, variables: &Node) {
        for (name, value) in entries(variables) {
            let mut found = References::new();
            references::scan_node("", value, &mut found);
            let definition = Item::Definition(path, name.to_owned());
            self.add_references(&definition, path, found);
            self.add_template_names(&definition, value);
            self.definitions.entry(path).or_default().push(name.to_owned());
        }
    }

    /// Records the templates that a value may name without `.j2`, which a role then appends.
    fn add_template_names(&mut self, user: &Item<'a>, value: &Node) {
        for inner in
            value.as_list().into_iter().flatten().chain(entries(value).map(|(_, inner)| inner))
        {
            self.add_template_names(user, inner);
        }
        let Some(name) = value.as_str().and_then(|text| text.rsplit('/').next()) else { return };
        for template in self.by_name.get(format!("{name}.j2").as_str()).into_iter().flatten() {
            self.possible_users.entry(template).or_default().insert(user.clone());
        }
    }

    /// Adds the variables that tasks set, which other hosts may read.
    fn add_nested_definitions(&mut self, path: &'a Path, node: &Node) {
        node.as_list()
            .into_iter()
            .flatten()
            .for_each(|item| self.add_nested_definitions(path, item));
        for (key, value) in entries(node) {
            if playbook::short_name(key) == "set_fact" {
                self.add_definitions(path, value);
                let words = value.as_str().into_iter().flat_map(str::split_whitespace);
                let inline = words.filter_map(|word| word.split_once('=')).map(|(name, _)| name);
                self.task_variables
                    .extend(entries(value).map(|(name, _)| name).chain(inline).map(str::to_owned));
            } else if key == "register" {
                self.task_variables.extend(value.as_str().map(str::to_owned));
            } else {
                self.add_nested_definitions(path, value);
            }
        }
    }

    fn add_references(&mut self, user: &Item<'a>, file: &'a Path, references: References) {
        for reference in references {
            let used: Vec<Item<'a>> = match &reference {
                Reference::Role(name) => self.find_roles(name),
                Reference::Playbook(pattern) => {
                    let imports = self.resolve(file, pattern);
                    if let Some(playbook) = self.playbooks.get_mut(file) {
                        playbook.imports.extend(&imports);
                    }
                    imports.into_iter().map(Item::File).collect()
                }
                Reference::Source(pattern) => {
                    self.resolve(file, pattern).into_iter().map(Item::File).collect()
                }
                Reference::Path(pattern) => {
                    let mut paths = self.resolve(file, pattern);
                    for directory in paths.extract_if(.., |path| self.children.contains_key(*path))
                    {
                        self.possible_users.entry(directory).or_default().insert(user.clone());
                    }
                    paths.into_iter().map(Item::File).collect()
                }
                Reference::NamePart(part) => {
                    self.name_parts.insert(part.clone());
                    vec![Item::Named(reference)]
                }
                _ => vec![Item::Named(reference)],
            };
            for item in used {
                self.users.entry(item).or_default().insert(user.clone());
            }
        }
    }

    fn find_roles(&mut self, name: &str) -> Vec<Item<'a>> {
        // A collection's role is `NAMESPACE.COLLECTION.ROLE`.
        let short_name = name.splitn(3, '.').nth(2).filter(|_| !name.contains('/'));
        let mut roles = Vec::new();
        for name in [name].into_iter().chain(short_name) {
            let parts = pattern_parts(name);
            let candidates: Vec<&Path> = match parts.last().filter(|last| !last.contains('*')) {
                Some(last) => self.by_name.get(*last).into_iter().flatten().copied().collect(),
                None => self.roles.iter().copied().collect(),
            };
            let is_match = |role: &&Path| self.roles.contains(*role) && ends_alike(role, &parts);
            roles.extend(candidates.into_iter().filter(is_match).map(Item::Role));
        }
        if roles.is_empty() {
            // The role is installed elsewhere, if at all.
            self.external_roles.insert(name.to_owned());
            let references = [Reference::AnyVariable, Reference::Role(name.to_owned())];
            roles.extend(references.map(Item::Named));
            if self.has_installed_roles {
                roles.extend([Reference::PlayHosts, Reference::Group(None)].map(Item::Named));
            }
        }
        roles
    }

    /// Returns the files and directories that a pattern in `file` may name. A role's own files need no
    /// reference.
    fn resolve(&mut self, file: &'a Path, pattern: &str) -> Vec<&'a Path> {
        let beside = normalize(&parent(file).join(pattern));
        let beside =
            self.children.get(parent(&beside)).and_then(|entries| entries.get(beside.as_path()));
        if let Some(path) = beside.copied().filter(|path| !file.starts_with(path)) {
            return vec![path];
        }
        let parts = pattern_parts(pattern);
        if let [name] = parts[..]
            && name.contains('*')
        {
            let directories =
                ["", "files", "tasks", "templates", "vars"].map(|name| parent(file).join(name));
            let entries = directories.iter().filter_map(|path| self.children.get(path.as_path()));
            return entries.flatten().copied().filter(|path| ends_alike(path, &parts)).collect();
        }
        if !self.found_paths.contains_key(pattern) {
            self.found_paths.insert(pattern.to_owned(), self.find_paths(&parts));
        }
        self.found_paths[pattern].clone()
    }

    /// Returns the paths that end like a pattern, starting from its last part without a wildcard.
    fn find_paths(&self, parts: &[&str]) -> Vec<&'a Path> {
        let Some(anchor) = parts.iter().rposition(|part| !part.contains('*')) else {
            return Vec::new();
        };
        let candidates = self.by_name.get(parts[anchor]).into_iter().flatten().copied();
        // A path in a role is visible from outside only together with the role's name.
        let is_visible = |path: &&'a Path| {
            self.role_of(path)
                .is_none_or(|role| names(path).count() - names(role).count() <= anchor)
        };
        let mut paths: Vec<&Path> = candidates
            .filter(|path| ends_alike(path, &parts[..=anchor]))
            .filter(is_visible)
            .collect();
        for part in &parts[anchor + 1..] {
            let entries =
                paths.iter().filter_map(|path| self.children.get(*path)).flatten().copied();
            paths = entries.filter(|path| ends_alike(path, &[part])).collect();
        }
        paths
    }

    fn users_of(&self, item: &Item<'a>) -> Vec<Item<'a>> {
        let recorded = |item: &Item<'a>| self.users.get(item).into_iter().flatten().cloned();
        match item {
            // Only an import uses a playbook, although other files may mention its name.
            Item::File(path) if self.playbooks.contains_key(path) => {
                let imports = |user: &Item<'a>| matches!(user, Item::File(user) if self.playbooks.get(user).is_some_and(|user| user.imports.contains(path)));
                recorded(item).filter(imports).collect()
            }
            Item::File(path) => {
                let mut users = Vec::from_iter(self.role_of(path).map(Item::Role));
                for path in path.ancestors() {
                    users.extend(recorded(&Item::File(path)));
                }
                if users.is_empty() && layout::owner(path).is_none() {
                    let mentions =
                        path.ancestors().filter_map(|path| self.possible_users.get(path));
                    users.extend(mentions.flatten().cloned());
                }
                users
            }
            Item::Definition(_, name) => vec![Item::Named(Reference::Variable(name.clone()))],
            Item::Play(path, _) => vec![Item::File(path)],
            Item::Named(Reference::Variable(name)) => {
                let parts = self.name_parts.iter().filter(|part| name.contains(*part));
                parts
                    .map(|part| Item::Named(Reference::NamePart(part.clone())))
                    .chain(recorded(item))
                    .collect()
            }
            Item::Role(_) | Item::Named(_) => recorded(item).collect(),
        }
    }

    /// Returns the items with their direct and indirect users, but not the users of those for which
    /// `is_final` returns true.
    pub(super) fn with_users(
        &self,
        items: impl IntoIterator<Item = Item<'a>>,
        is_final: impl Fn(&Item<'a>) -> bool,
    ) -> HashSet<Item<'a>> {
        let (mut pending, mut found) = (Vec::from_iter(items), HashSet::new());
        while let Some(item) = pending.pop() {
            if found.insert(item.clone()) && !is_final(&item) {
                pending.extend(self.users_of(&item));
            }
        }
        found
    }

    /// Returns the playbooks that use any of the items.
    pub(super) fn playbooks_using(
        &self,
        items: impl IntoIterator<Item = Item<'a>>,
    ) -> BTreeSet<&'a Path> {
        let users = self.with_users(items, |_| false);
        files(&users).filter(|path| self.playbooks.contains_key(path)).collect()
    }

    /// Returns the plays that use any of the items, or `None` if a playbook uses them outside its plays.
    pub(super) fn plays_using(
        &self,
        items: impl IntoIterator<Item = Item<'a>>,
    ) -> Option<Plays<'a>> {
        let mut plays = Plays::new();
        for user in self.with_users(items, |item| matches!(item, Item::Play(..))) {
            match user {
                Item::Play(path, pattern) => plays.entry(path).or_default().push(pattern),
                Item::File(path) if self.playbooks.contains_key(path) => return None,
                _ => {}
            }
        }
        Some(plays)
    }

    /// Returns a playbook and those that it imports, directly or not.
    pub(super) fn with_imports(&self, playbook: &'a Path) -> BTreeSet<&'a Path> {
        let (mut pending, mut found) = (vec![playbook], BTreeSet::new());
        while let Some(path) = pending.pop() {
            if let Some(playbook) = self.playbooks.get(path)
                && found.insert(path)
            {
                pending.extend(&playbook.imports);
            }
        }
        found
    }
}

pub(super) fn files<'a>(items: &HashSet<Item<'a>>) -> impl Iterator<Item = &'a Path> {
    items.iter().filter_map(|item| if let Item::File(path) = item { Some(*path) } else { None })
}

/// Splits a pattern into its components, without the leading ones that could be any directory.
fn pattern_parts(pattern: &str) -> Vec<&str> {
    let relative = pattern.rsplit("../").next().unwrap_or(pattern);
    let parts = relative.split('/').filter(|part| !matches!(*part, "" | "."));
    parts.skip_while(|part| *part == "*").collect()
}

/// Returns true if a path and a pattern match from their ends, as far as the shorter one goes.
fn ends_alike(path: &Path, parts: &[&str]) -> bool {
    names(path)
        .rev()
        .zip(parts.iter().rev())
        .all(|(name, part)| protocol::wildcard::matches_stars(part, name))
}
