//! Where each difference comes from, so that it can be attributed to the changed files.

use crate::declarations::{Category, Declaration, Origin};
use indexmap::IndexMap;
use std::collections::BTreeSet;

/// The hosts of each effect.
pub type Effects = IndexMap<Effect, BTreeSet<String>>;

/// A resource or setting that differs. A host's setting has no paths.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Effect {
    /// What differs, such as `file /etc/motd`.
    pub description: String,
    /// The file that contains the play.
    pub playbook: String,
    /// The file that contains the task.
    pub file: String,
    /// The template or file that the task copies.
    pub source: Option<String>,
    /// Why the task was not evaluated.
    pub failure: Option<String>,
}

impl Effect {
    pub(super) fn at(origin: &Origin) -> Effect {
        let file = origin.place.rsplit_once(':').map_or("", |(file, _)| file);
        Effect {
            playbook: origin.playbook.clone(),
            file: file.to_owned(),
            source: origin.source.clone(),
            ..Effect::default()
        }
    }

    pub(super) fn of(declaration: &Declaration) -> Effect {
        let Declaration { origin, resource, .. } = declaration;
        let name = resource.name.lines().next().unwrap_or_default();
        let description = if declaration.category == Category::Failure {
            format!("task {}", origin.task)
        } else {
            format!("{} {name}", resource.kind_name()).trim_end().to_owned()
        };
        let failure = declaration.error.as_ref().map(|error| {
            format!(
                "the task `{}` fails: {}",
                origin.task,
                error.lines().next().unwrap_or_default()
            )
        });
        Effect { description, failure, ..Effect::at(origin) }
    }
}
