//! The parsed form of playbooks: plays, blocks, tasks, roles and handlers.

#[doc(hidden)]
pub use ::language::collections::redirects as routing;
pub use ::playbook::{
    Action, Block, DuplicateKeyPolicy, FUNCTIONS, Item, Keywords, Loader, Loop, Play, PlayItem,
    Playbook, PlaybookImport, ROLES_PATH, Role, RoleUse, Task, VarTable, Vars, accepts_free_form,
    in_action_group, in_action_group_among, is_builtin_module, is_invalid_boolean, is_task_keyword,
    parse_key_values, playbook_file, short_name, unknown_module_error,
};
#[doc(hidden)]
pub use ::playbook::{Duplicates, Table, in_group, key_values, known_module, unknown_module};

/// Documentation for the arguments of controller actions, as printed by `engine modules`.
pub mod action_arguments {
    pub use ::playbook::action_arguments::argument_docs;
}

/// Classifies the module names in tasks: controller actions, and modules that accept free-form
/// text.
pub mod actions {
    #[doc(hidden)]
    pub use ::playbook::actions::known_module;
    pub use ::playbook::actions::{
        CONTROLLER_ACTIONS, accepts_free_form, controller_action, is_builtin_module, short_name,
    };
}

/// Templates that consist of more than one expression.
pub mod composed_templates {
    pub use ::playbook::composed_templates::{
        DIFF_ON_REQUEST, DIFF_ON_REQUEST_HINT, EMPTY_IS_NULL, EMPTY_IS_NULL_HINT,
        STRING_NOT_CONVERTED, STRING_NOT_CONVERTED_HINT, is_composed, lone_variable,
        variables_with_diff_read,
    };
}

/// The registry of actions that run wholly or partly on the controller, with their arguments and
/// traits.
pub mod controller_actions {
    pub use ::playbook::controller_actions::{
        Action, META_ACTIONS, RAW_PARAMS, ROLE_ARGUMENTS, Trait, find, has_trait,
        standalone_actions, traits,
    };
}

/// Finds external modules: in `library` directories, in collections, and in an installed ansible-
/// core.
pub mod library {
    pub use crate::playbook::search;
    pub use ::playbook::library::{
        AnsibleInstallation, add_enclosing_collection, add_global_collections, add_module_dirs,
        all_collection_roots, ansible_installation, collection_directories, collection_of, find,
        find_action_plugin, find_action_plugin_among, find_among, module_exists,
        module_exists_among, resolve_task, resolve_task_among, searched_collections,
        supports_raw_params, unprefixed_name,
    };
    #[doc(hidden)]
    pub use ::playbook::library::{
        Installed, action, action_among, also, collection_folders, collections, has, has_among,
        installed, meant, meant_among, plain_name, use_collections,
    };

    /// Falls back to the Python original of a built-in module, if a task uses an argument or choice
    /// that only the original has.
    pub mod originals {
        pub use ::playbook::library::originals::without_prefix;
    }

    /// Follows collection redirects, which may route a module and an action of the same name to
    /// different targets.
    pub mod routes {
        pub use ::playbook::library::routes::resolves_to_same_module;
    }
}

/// JSON Schemas for playbooks, task files and inventories, generated from the engine's own keyword
/// and module definitions.
pub mod schema {
    pub use ::playbook::schema::{inventory, playbook, tasks};
}

/// The search paths for files that roles and tasks refer to, nearest directory first.
pub mod search {
    #[doc(hidden)]
    pub use ::playbook::search::{folders, task_folders};
    pub use ::playbook::search::{search_path, task_search_path};
}
