//! The released form of a step's footprint.

use crate::overlay::creators::Package;
use crate::overlay::footprint::Footprint;
use crate::overlay::{Overlay, path_serialization};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// What an action with partly unknown effects may create.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum PossibleEffects {
    /// Anything at all, as for an arbitrary command.
    Anything,
    /// Whatever installing this package creates.
    Package(Package),
    /// The files that a service creates when it starts.
    Started,
    /// A user or group with this name.
    Account(String),
    /// Only objects that are not files.
    Other,
    /// Only these paths, their descendants and their parent directories.
    Paths(#[serde(with = "path_serialization::set")] BTreeSet<PathBuf>),
    /// Only this path and its descendants.
    Within(#[serde(with = "path_serialization")] PathBuf),
}

impl Overlay {
    /// Records a planned action whose effects are not fully known, such as a command or a package
    /// install. `description` names it in messages.
    pub fn add_possible_creator(
        &mut self,
        description: impl Into<String>,
        effects: PossibleEffects,
    ) {
        let footprint = match effects {
            PossibleEffects::Anything => Footprint::Anything,
            PossibleEffects::Package(package) => Footprint::Package(package),
            PossibleEffects::Started => Footprint::SERVICE,
            PossibleEffects::Account(_) | PossibleEffects::Other => Footprint::OBJECTS,
            PossibleEffects::Paths(paths) => Footprint::Only { paths, has_objects: false },
            PossibleEffects::Within(path) => Footprint::of_path(path),
        };
        self.add_step(description, footprint);
    }
}
