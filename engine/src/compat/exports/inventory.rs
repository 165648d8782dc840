//! Inventories: hosts, groups, their variables, and host patterns.

pub use ::inventory::{
    Format, Group, GroupNames, Host, Inventory, LOCALHOST_NAMES, PlaybookVars, ReadOptions,
    SubstituteHosts, Unmatched, UnreadableVars, Var, Vars, View, controller_python_path,
    is_host_list, matches_glob,
};
#[doc(hidden)]
pub use ::inventory::{LOCAL_NAMES, Reading};

/// Merges dictionaries across precedence levels, for `hash_behaviour = merge`.
pub mod merge {
    pub use ::inventory::merge::{merge_bindings, merge_nodes, stops_merging};
}

/// Finds where a host's inventory variables are defined, for `engine explain`.
pub mod origins {
    pub use ::inventory::origins::{Definition, Layer, LayerKind};
}

/// Parses values in INI inventories as Python literals
/// (<https://docs.python.org/3/reference/lexical_analysis.html#literals>), falling back to strings.
pub mod python_literal {
    pub use ::language::unstable::python_literal::parse_or_string;
}
