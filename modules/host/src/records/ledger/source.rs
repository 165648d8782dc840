//! Where a task comes from.

use super::encoding::is_default;
use super::environment_values::EnvironmentValues;
use super::loop_item::LoopItem;
use serde::{Deserialize, Serialize};

/// The sources of an inventory, relative to the repository if they are in it. Empty if unknown.
pub type InventoryId = Vec<String>;

/// Where a task comes from. The records of earlier releases have none of this.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TaskSource {
    /// The inventory that it was applied with.
    #[serde(skip_serializing_if = "is_default")]
    pub inventory: InventoryId,
    /// The repository and file of its play. `None` if other projects cannot share that play.
    #[serde(skip_serializing_if = "is_default")]
    pub playbook: Option<String>,
    /// Its position in the run.
    #[serde(skip_serializing_if = "is_default")]
    pub stage: Option<Stage>,
    /// The host that delegated it to this machine.
    #[serde(skip_serializing_if = "is_default")]
    pub delegator: Option<String>,
    /// The digest of its name, module and arguments as written.
    #[serde(skip_serializing_if = "is_default")]
    pub definition: Option<String>,
    /// True if it has no `name`.
    #[serde(skip_serializing_if = "is_default")]
    pub is_unnamed: bool,
    /// The same digests of the includes that led to it, outermost first.
    #[serde(skip_serializing_if = "is_default")]
    pub includes: Vec<String>,
    /// Its item, if a condition may skip the item.
    #[serde(skip_serializing_if = "is_default")]
    pub loop_item: LoopItem,
    /// In a request only: what its arguments have taken from the controller's environment.
    #[serde(skip_serializing_if = "is_default")]
    pub environment_values: EnvironmentValues,
}

/// The tasks of a play between two handler flushes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Stage {
    /// A digest that identifies the play.
    pub play: String,
    /// The number of earlier flushes in the play.
    #[serde(skip_serializing_if = "is_default")]
    pub flushes: usize,
}

/// Returns true unless both inventories are known and differ.
pub(super) fn may_be_same_inventory(a: &[String], b: &[String]) -> bool {
    a.is_empty() || b.is_empty() || a == b
}
