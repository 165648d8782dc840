//! How a task's arguments and the kinds of its resources affect its record.

use crate::traits::ModuleTraits;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

/// Returns true if a task keeps the content of an existing file, as `touch` and `force: false` do.
pub(super) fn keeps_content(traits: &ModuleTraits, args: &Map) -> bool {
    traits.keeps_content
        || traits.keeps_content_unless_forced && bool_argument(args, "force") == Some(false)
}

/// Returns true if a task sets state that the ledger does not record: a whole tree (`recurse`),
/// `chattr` attributes or a hard link.
pub(super) fn sets_unrecorded_state(args: &Map) -> bool {
    let is_set = |name: &str| args.get(name).is_some_and(|value| !matches!(value, Value::Null));
    bool_argument(args, "recurse") == Some(true)
        || is_set("attributes")
        || is_set("attr")
        || state_argument(args) == Some("hard")
}

pub(super) fn state_argument(args: &Map) -> Option<&str> {
    args.get("state")?.as_str()
}

pub(super) fn bool_argument(args: &Map, name: &str) -> Option<bool> {
    bool::from_value(args.get(name)?).ok()
}

/// Returns true for kinds that their module declares in every successful run, and that belong to
/// whoever added them last.
pub(super) fn is_always_declared(kind: &str) -> bool {
    matches!(kind, "mount" | "port")
}

/// Returns true for kinds that commands and packages commonly change, and that are quick to
/// inspect.
pub(super) fn is_prone_to_side_effects(kind: &str) -> bool {
    matches!(
        kind,
        "container"
            | "group"
            | "hostname"
            | "mount"
            | "package"
            | "parameter"
            | "port"
            | "service"
            | "unit"
            | "user"
    )
}
