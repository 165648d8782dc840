//! How a task's arguments affect its record.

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
