//! Deprecated paths that released versions exported. They exist only so that other programs keep
//! compiling: do not use them here.
//!
//! Each submodule is re-exported by the module that it is named after.

// Only Clippy warns, so that other programs that deny warnings still build.
#[cfg_attr(clippy, deprecated)]
mod methods;
mod missing_file;

pub(crate) mod files_checkout {
    pub use crate::files::checkout::{
        CHECKOUT_PLACEHOLDER as HERE, change_directory as go_to, relative_path as short,
        replace_directory_path as moved, repository_root as repository, resolve_cli_path as typed,
    };
}

pub(crate) mod files_planned {
    pub use crate::files::planned::{
        PathLookup as Found, clear as forget, first_existing as first, glob_matches as matching,
        lookup as at, mark_content_unknown as leave_open, mark_removed as gone,
        record_directory as folder, record_file as file, record_lazy_file as file_from,
        record_possible_writer as may_make,
    };
}

pub(crate) mod plugins_callbacks {
    pub use crate::plugins::callbacks::CallbackOutput as Said;
}

pub(crate) mod printable {
    pub use crate::printable::{
        escape_json as json, escape_multiline as lines, escape_single_line as line,
        escape_value as value, push_escaped as push, truncated_value as brief,
        unescape as original, write_unicode_escape as write_sign,
    };
}

pub(crate) mod files_inputs {
    pub use crate::files::inputs::{
        MAX_FILE_BYTES as LIMIT, record_digest as note, recorded_digests as so_far,
    };
}

pub(crate) mod files_trust {
    pub use crate::files::trust::{
        check_discovered_file as found, distrust_reason as doubt,
        is_world_writable as is_open_to_all,
    };
}

pub(crate) mod template {
    pub use crate::template::{
        NonBooleanCondition as NoTruthValue, NonBooleanType as Kind, TemplateReferences as Names,
        TemplateSettings as Configured, ansible_managed as managed, encode_string as encoded,
        format_current_time as local_time, missing_plugin_error as missing,
        sole_expression as lone, speculatively as guessing,
    };
}

pub(crate) mod printable_markup_markdown {
    pub use crate::printable::markup::markdown::{
        escape_inline as words, escape_within_html as within_html, fenced_block as fenced,
    };
}

pub(crate) mod collections_installed {
    pub use crate::collections::installed::{
        AnsibleInstallation as Installed, all_collection_roots as collections,
        ansible_installation as installed, collection_directories as collection_folders,
        home_dir as home, set_collections_path as configure,
    };
}

pub(crate) mod collections_redirects {
    pub use crate::collections::redirects::{
        MODULE_ROUTING_KEYS as MODULES, moved_module_name as moved,
    };
}

pub(crate) mod collections_runtime {
    pub use crate::collections::runtime::in_action_group as in_group;
}

pub(crate) mod files_output {
    pub use crate::files::output::{
        MAX_STDOUT_BYTES as LIMIT, capture as of, wait_with_output as finished,
    };
}

pub(crate) mod files_project {
    pub use crate::files::project::head_commit as commit;
}

pub(crate) mod files_write {
    pub use crate::files::write::{
        open_log as log, write_private as private, write_public as shared,
    };
}

pub(crate) mod files {
    pub use crate::files::{
        file_read_error as unreadable, format_path_list as listed, similar_file_name as near,
    };
}

pub(crate) mod plugins {
    pub use crate::plugins::{
        ActionOperation as Work, PluginRequest as Question, RequestHandler as Answers,
        add_base_dir as near, add_configured_dirs as also, base_dirs as bases,
        search_path_generation as generation,
    };
}

pub(crate) mod printable_markup {
    pub use crate::printable::markup::{escape_html as html, escape_xml as xml};
}

pub(crate) mod python {
    pub use crate::python::{code_command as code, module_command as module};
}

pub(crate) mod source {
    pub use crate::source::SourceLocation as Place;
}

pub(crate) mod vault {
    pub use crate::vault::{
        PasswordPrompt as Ask, PasswordSource as Wanted, VaultPassword as Secret, encrypt as seal,
        encrypt_with as seal_with, read_passwords as collect,
    };
}
