//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;

pub use crate::{
    DuplicateKeyPolicy as Duplicates, VarTable as Table, in_action_group as in_group,
    is_builtin_module as known_module, parse_key_values as key_values,
    unknown_module_error as unknown_module,
};
pub use language::collections::redirects as routing;

pub(crate) mod library {
    pub use crate::library::{
        AnsibleInstallation as Installed, add_global_collections as use_collections,
        add_module_dirs as also, all_collection_roots as collections,
        ansible_installation as installed, collection_directories as collection_folders,
        find_action_plugin as action, find_action_plugin_among as action_among,
        module_exists as has, module_exists_among as has_among, resolve_task as meant,
        resolve_task_among as meant_among, unprefixed_name as plain_name,
    };
}

pub(crate) mod library_search {
    pub use crate::library::search::{search_path as folders, task_search_path as task_folders};
}

pub(crate) mod task_action_actions {
    pub use crate::task_action::actions::is_builtin_module as known_module;
}
