//! Summarises the resources that remain on hosts but are no longer declared.

use indexmap::IndexSet;
use plan::UndeclaredResources;

/// The maximum number of resources listed by name.
const MAX_LISTED_RESOURCES: usize = 5;

/// Returns a message about undeclared resources that remain on hosts, with a hint to use `--prune`;
/// `None` if there are none. The text is not escaped.
pub fn undeclared_message(left: &[UndeclaredResources]) -> Option<String> {
    // Two tasks may have declared the same resource.
    let count: usize =
        left.iter().map(|left| left.resources.iter().collect::<IndexSet<_>>().len()).sum();
    let names: IndexSet<&str> =
        left.iter().flat_map(|left| &left.resources).map(String::as_str).collect();
    let omitted_count = names.len().saturating_sub(MAX_LISTED_RESOURCES);
    let mut named = names.into_iter().take(MAX_LISTED_RESOURCES).collect::<Vec<_>>().join(", ");
    if omitted_count > 0 {
        named += &format!(" and {omitted_count} more");
    }
    let hosts = if left.len() > 1 { format!(" on {} hosts", left.len()) } else { String::new() };
    match count {
        0 => None,
        1 => Some(format!(
            "1 resource is no longer declared and stays: {named}. `engine plan --prune` shows what would remove it."
        )),
        _ => Some(format!(
            "{count} resources{hosts} are no longer declared and stay: {named}. `engine plan --prune` shows what would remove them."
        )),
    }
}
