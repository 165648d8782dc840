//! Finds the earlier steps whose footprint includes a path that the host lacks.
//!
//! An opaque step, such as an unknown program, may create any path. A query after it has an unknown
//! result. A task that declares the path is still planned against the host as it is, because its end
//! state is the same either way (see `plan::calls`).

use super::Overlay;
use super::creators::{CreatorQuery, HostObject, PossibleCreator, PossibleEffects};
use std::path::Path;

impl Overlay {
    /// Returns the description of a step, from `first_index` on, that may create `path` and is not opaque.
    pub(crate) fn expected_creator_since(&self, first_index: usize, path: &Path) -> Option<&str> {
        let query = CreatorQuery::of(HostObject::Path(path));
        let is_expected = |creator: &PossibleCreator| {
            !matches!(creator.effects, PossibleEffects::Anything)
                && creator.effects.may_create(&query)
        };
        let creators = self.possible_creators.get(first_index..)?;
        creators.iter().find(|creator| is_expected(creator))?;
        self.creator_since(first_index, HostObject::Path(path))
    }

    /// Like `expected_creator_since`, for all steps that may have created a missing path.
    pub(crate) fn expected_creator_of(&self, path: &Path) -> Option<&str> {
        self.expected_creator_since(self.first_relevant_creator_index(path), path)
            .or_else(|| self.package_in_presumed_directory(path))
    }

    /// Returns the description of an earlier step that may add entries to a directory, at any depth.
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
            .or_else(|| self.creator_since(first_index, HostObject::Path(&entry)))
    }
}
