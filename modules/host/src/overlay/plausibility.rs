//! Estimates which planned commands plausibly create a path.
//!
//! An unknown program could create anything, so a plan never *fails* because of a file that one
//! might create. But a plan that doubted every missing file after the first command would be
//! useless, so it does that only for scripts, installers and commands that name the path. If the
//! estimate is wrong, a task may still write the file (see `plan::calls`), but not remove it.

use super::Overlay;
use super::creators::{CreatorQuery, HostObject, PossibleCreator, PossibleEffects};
use formats::command_line::candidate_names;
use std::path::Path;

/// Programs and subcommands that commonly create files of any name.
const INSTALLERS: [&str; 20] = [
    "apt",
    "apt-get",
    "bundle",
    "cargo",
    "cmake",
    "composer",
    "configure",
    "dnf",
    "dpkg",
    "dpkg-reconfigure",
    "gem",
    "install",
    "make",
    "npm",
    "pip",
    "pip3",
    "rpm",
    "setup",
    "yum",
    "zypper",
];

/// Returns true if a command line, which includes its working directory, plausibly creates a path.
fn is_related(command: &str, path: &Path) -> bool {
    let is_script = |word: &str| {
        word.starts_with("./")
            || [".sh", ".py", ".pl", ".run"].iter().any(|suffix| word.ends_with(suffix))
    };
    let is_installer = |word: &str| INSTALLERS.contains(&word.rsplit('/').next().unwrap_or(word));
    // Too many unrelated commands name `/etc` or `/tmp`.
    let names_path = |word: &Path| match word.is_absolute() {
        true => path.starts_with(word) && word.iter().count() > 2,
        false => path.ends_with(word),
    };
    candidate_names(command)
        .any(|word| is_script(word) || is_installer(word) || names_path(Path::new(word)))
}

impl PossibleCreator {
    /// Returns true if this action is likely to create `path`. A command with unknown effects
    /// qualifies only if its command line seems related to the path.
    fn plausibly_creates(&self, path: &Path, query: &CreatorQuery<'_>) -> bool {
        match (&self.effects, &self.command) {
            (PossibleEffects::Anything, Some(command)) => is_related(command, path),
            (effects, _) => effects.may_create(query),
        }
    }
}

impl Overlay {
    /// Returns the description of an earlier planned action that plausibly creates a missing path.
    pub(crate) fn plausible_creator_of(&self, path: &Path) -> Option<&str> {
        self.find_creator(self.first_relevant_creator_index(path), path, |_| true)
            .or_else(|| self.package_in_presumed_directory(path))
    }

    /// Returns the description of an action, from `first_index` on, that is worth naming beside a
    /// task that writes or removes `path`. Nothing links a path to a task whose effects are wholly unknown.
    pub(crate) fn related_creator_since(&self, first_index: usize, path: &Path) -> Option<&str> {
        self.find_creator(first_index, path, |creator| {
            creator.command.is_some() || !matches!(creator.effects, PossibleEffects::Anything)
        })
    }

    /// Like `related_creator_since`, for all actions that may have created a missing path.
    pub(crate) fn related_creator_of(&self, path: &Path) -> Option<&str> {
        self.related_creator_since(self.first_relevant_creator_index(path), path)
            .or_else(|| self.package_in_presumed_directory(path))
    }

    fn find_creator(
        &self,
        first_index: usize,
        path: &Path,
        qualifies: impl Fn(&PossibleCreator) -> bool,
    ) -> Option<&str> {
        let query = CreatorQuery::of(HostObject::Path(path));
        let first = self
            .possible_creators
            .get(first_index..)?
            .iter()
            .find(|creator| qualifies(creator) && creator.plausibly_creates(path, &query))?;
        // An action with known effects is the better explanation.
        let best = self.creator_since(first_index, HostObject::Path(path));
        best.filter(|best| !self.arbitrary_commands().any(|command| command == *best))
            .or(Some(&first.description))
    }

    /// Returns the description of an earlier planned action that plausibly adds entries to a
    /// directory, at any depth.
    pub(crate) fn creator_of_entries(&self, directory: &Path) -> Option<&str> {
        let entry = directory.join("*");
        let is_inside = |path: &Path| path != directory && path.starts_with(directory);
        let creates_inside = |creator: &&PossibleCreator| match &creator.effects {
            PossibleEffects::Paths(paths) => paths.iter().any(|path| is_inside(path)),
            PossibleEffects::Within(path) => is_inside(path),
            _ => false,
        };
        let uncertain_entry = self
            .unknown_content
            .iter()
            .find(|(path, _)| is_inside(path) && !self.nodes.contains_key(*path) && !path.exists());
        let explicit_creator = || {
            self.possible_creators[self.first_relevant_creator_index(&entry)..]
                .iter()
                .find(creates_inside)
                .map(|creator| creator.description.as_str())
        };
        // An earlier action may have populated a directory that is only presumed to be new.
        let first_index =
            if directory.ancestors().any(|ancestor| self.presumed_empty.contains(ancestor)) {
                0
            } else {
                self.first_relevant_creator_index(&entry)
            };
        uncertain_entry
            .map(|(_, description)| description.as_str())
            .or_else(explicit_creator)
            .or_else(|| self.find_creator(first_index, &entry, |_| true))
    }
}
