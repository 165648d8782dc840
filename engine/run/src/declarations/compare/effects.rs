//! Where each difference comes from, so that it can be attributed to the changed files.

use super::resource::Difference;
use crate::declarations::spool::Index;
use crate::declarations::{Category, Declaration, Origin, UNREADABLE_VARIABLES_KIND};
use indexmap::IndexMap;
use plan::review::HostChangeKind;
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
    /// The changed variables that the task reads. For a missing role, also the changed files.
    pub inputs: Vec<String>,
    /// The name of the role, if the resource is one that is not installed.
    pub missing_role: Option<String>,
    /// True if only one revision has a task with this text.
    pub is_task_changed: bool,
    /// True if only one revision declares the resource.
    pub is_added_or_removed: bool,
    /// True if the report cannot show how a value changes, although it is no secret.
    pub has_unknown_values: bool,
    /// True if nothing known differs.
    pub is_guess: bool,
    /// True if it is a host's new place in the inventory.
    pub is_host_change: bool,
    /// True for `no_log` and `diff: false`.
    pub is_hidden: bool,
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

    pub(super) fn of_host(host: &str, kind: HostChangeKind) -> Effect {
        let description = format!("host {host} {}", kind.participle());
        Effect { description, is_host_change: true, ..Effect::default() }
    }

    pub(super) fn of_difference(difference: &Difference, indexes: [&Index; 2]) -> Effect {
        let mut effect = Effect::of(&difference.declaration, indexes);
        effect.is_added_or_removed = difference.is_added_or_removed;
        effect.is_guess = difference.certainty.is_guess();
        effect.has_unknown_values |= difference.has_unknown_values;
        if difference.declaration.category == Category::Opaque {
            effect.inputs.extend(difference.change.fields.iter().map(|field| field.name.clone()));
        }
        effect
    }

    pub(super) fn of(declaration: &Declaration, indexes: [&Index; 2]) -> Effect {
        let (origin, resource) = (&declaration.origin, declaration.shown_resource());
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
        let is_unreadable = resource.kind_name() == UNREADABLE_VARIABLES_KIND;
        let failure =
            failure.or_else(|| is_unreadable.then(|| format!("the effects depend on {name}")));
        Effect {
            description,
            failure,
            inputs: origin.variables.clone(),
            missing_role: (resource.kind_name() == plan::review::MISSING_ROLE_KIND)
                .then(|| resource.name.clone()),
            is_hidden: origin.is_hidden,
            has_unknown_values: declaration.has_unknown_name,
            is_task_changed: indexes
                .iter()
                .any(|index| !index.text_hashes.contains(&origin.text_hash)),
            ..Effect::at(origin)
        }
    }
}
