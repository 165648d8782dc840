//! Summarises the resources that remain on hosts but are no longer declared.

use indexmap::IndexSet;
use plan::UndeclaredResources;

/// The maximum number of resources listed by name.
const MAX_LISTED_RESOURCES: usize = 5;

/// Returns a message about undeclared resources that remain on hosts, with a hint to use `--prune`;
/// `None` if there are none. The text is not escaped.
pub fn undeclared_message(undeclared: &[UndeclaredResources]) -> Option<String> {
    // Two tasks may have declared the same resource.
    let count: usize = undeclared
        .iter()
        .map(|undeclared| undeclared.resources.iter().collect::<IndexSet<_>>().len())
        .sum();
    let names: IndexSet<&str> = undeclared
        .iter()
        .flat_map(|undeclared| &undeclared.resources)
        .map(String::as_str)
        .collect();
    let omitted_count = names.len().saturating_sub(MAX_LISTED_RESOURCES);
    let mut name_list = names.into_iter().take(MAX_LISTED_RESOURCES).collect::<Vec<_>>().join(", ");
    if omitted_count > 0 {
        name_list += &format!(" and {omitted_count} more");
    }
    let hosts = if undeclared.len() > 1 {
        format!(" on {} hosts", undeclared.len())
    } else {
        String::new()
    };
    match count {
        0 => None,
        1 => Some(format!(
            "1 resource is no longer declared but is kept: {name_list}. `engine plan --prune` previews its removal."
        )),
        _ => Some(format!(
            "{count} resources{hosts} are no longer declared but are kept: {name_list}. `engine plan --prune` previews their removal."
        )),
    }
}
