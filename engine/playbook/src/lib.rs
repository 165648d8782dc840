//! The parsed form of playbooks: plays, blocks, tasks, roles and handlers. Nothing is rendered,
//! merged or imported here.

// All output must go through `terminal::output`, which escapes control characters.
#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod composed_templates;
mod files;
mod item;
mod keywords;
pub mod library;
mod loader;
mod play;
mod reader;
mod role;
pub mod schema;
pub mod substitute;
mod table;
mod task_action;
#[cfg(test)]
mod tests;
pub mod walk;

use task_action::{action, key_value};
pub use task_action::{action_arguments, actions, controller_actions};

pub use action::{parse_key_values, unknown_module_error};
pub use actions::{
    SECRET_NAME_PARTS, accepts_free_form, is_builtin_module, is_secret_argument, short_name,
};
pub use files::DuplicateKeyPolicy;
pub use keywords::{FUNCTIONS, is_invalid_boolean, is_task_keyword};
pub use language::collections::runtime::playbook_file;
pub use library::search;
pub use loader::Loader;
pub use role::{ROLES_PATH, Role};
pub use table::VarTable;

use language::source::SourceLocation;
use language::yaml::Node;
use std::path::PathBuf;
use std::sync::Arc;

/// Returns true if the `module_defaults` entry `group/NAME` applies to a module.
pub fn in_action_group(module: &str, group: &str, search_from: &std::path::Path) -> bool {
    in_action_group_among(module, group, search_from, &library::searched_collections(None))
}

/// Like [`in_action_group`], but looks up unqualified names in `collections`.
pub fn in_action_group_among(
    module: &str,
    group: &str,
    search_from: &std::path::Path,
    collections: &[String],
) -> bool {
    use language::collections::runtime::{in_action_group_with, is_named_after};
    let native = modules::registry::find(module);
    in_action_group_with(module, group, search_from, collections, |collection, name| {
        native.is_some_and(|native| {
            native.collection == collection && is_named_after(native.name, name)
        })
    })
}

/// Unrendered variables, in source order.
pub type Vars = Vec<(String, Node)>;

/// A file of plays.
#[derive(Debug, Clone)]
pub struct Playbook {
    /// The file.
    pub path: PathBuf,
    /// Its plays and imports, in order.
    pub plays: Vec<PlayItem>,
}

/// One entry of a playbook.
#[derive(Debug, Clone)]
pub enum PlayItem {
    /// A play.
    Play(Arc<Play>),
    /// `import_playbook`.
    Import(PlaybookImport),
}

/// `import_playbook: FILE`.
#[derive(Debug, Clone)]
pub struct PlaybookImport {
    /// The source location.
    pub place: SourceLocation,
    /// The file, possibly a template.
    pub file: Node,
    /// The `when`, `tags` and `vars` that apply to the imported plays.
    pub keywords: Arc<Keywords>,
}

/// One play.
#[derive(Debug, Clone)]
pub struct Play {
    /// The source location.
    pub place: SourceLocation,
    /// The file that contains the play.
    pub path: PathBuf,
    /// `name`.
    pub name: Option<Node>,
    /// `hosts`: a pattern or list of patterns.
    pub hosts: Node,
    /// Keywords that its tasks inherit.
    pub keywords: Arc<Keywords>,
    /// `vars_files`.
    pub vars_files: Vec<Node>,
    /// `vars_prompt` entries.
    pub vars_prompt: Vec<Node>,
    /// `gather_facts`.
    pub gather_facts: Option<Node>,
    /// `gather_subset`.
    pub gather_subset: Option<Node>,
    /// `gather_timeout`.
    pub gather_timeout: Option<Node>,
    /// `fact_path`.
    pub fact_path: Option<Node>,
    /// `serial`.
    pub serial: Option<Node>,
    /// `strategy`.
    pub strategy: Option<Node>,
    /// `order`.
    pub order: Option<Node>,
    /// `max_fail_percentage`.
    pub max_fail_percentage: Option<Node>,
    /// `force_handlers`.
    pub force_handlers: Option<Node>,
    /// `validate_argspec`: the spec that the play's variables are checked against.
    pub validate_argspec: Option<Node>,
    /// `roles`.
    pub roles: Vec<RoleUse>,
    /// `pre_tasks`.
    pub pre_tasks: Vec<Item>,
    /// `tasks`.
    pub tasks: Vec<Item>,
    /// `post_tasks`.
    pub post_tasks: Vec<Item>,
    /// `handlers`.
    pub handlers: Vec<Item>,
}

/// A role listed under `roles` or `dependencies`.
#[derive(Debug, Clone)]
pub struct RoleUse {
    /// The source location.
    pub place: SourceLocation,
    /// Its name or path, possibly a template.
    pub name: Node,
    /// The role's keywords (`when`, `tags`, `become`, …). Every other key is a parameter and is
    /// stored in `params`.
    pub keywords: Arc<Keywords>,
    /// Role parameters: keys that are not keywords.
    pub params: Vars,
}

/// A task or a block.
#[derive(Debug, Clone)]
pub enum Item {
    /// A task.
    Task(Arc<Task>),
    /// A block.
    Block(Arc<Block>),
}

/// `block`, `rescue`, `always`.
#[derive(Debug, Clone)]
pub struct Block {
    /// The source location.
    pub place: SourceLocation,
    /// `name`.
    pub name: Option<Node>,
    /// Keywords that its tasks inherit.
    pub keywords: Arc<Keywords>,
    /// `notify`, which the block's tasks inherit.
    pub notify: Option<Node>,
    /// `block`.
    pub body: Vec<Item>,
    /// `rescue`.
    pub rescue: Vec<Item>,
    /// `always`.
    pub always: Vec<Item>,
}

/// One task.
#[derive(Debug, Clone)]
pub struct Task {
    /// The source location.
    pub place: SourceLocation,
    /// The file that contains the task.
    pub path: PathBuf,
    /// `name`.
    pub name: Option<Node>,
    /// Keywords shared with blocks and plays.
    pub keywords: Arc<Keywords>,
    /// The module call.
    pub action: Action,
    /// `loop` or `with_…`.
    pub looped: Option<Loop>,
    /// `loop_control`.
    pub loop_control: Option<Node>,
    /// `register`, if it is a single name.
    pub register: Option<String>,
    /// `register`, if it is a dictionary: each variable with the template that computes its value.
    pub projections: Arc<Vars>,
    /// True if one of the task's expressions reads its own results, through `_task` or through a
    /// `register` projection.
    pub reads_own_results: bool,
    /// `until`.
    pub until: Option<Node>,
    /// `retries`.
    pub retries: Option<Node>,
    /// `delay` in seconds.
    pub delay: Option<Node>,
    /// `changed_when`.
    pub changed_when: Option<Node>,
    /// `failed_when`.
    pub failed_when: Option<Node>,
    /// `notify`: a handler or list of handlers.
    pub notify: Option<Node>,
    /// `listen` of a handler.
    pub listen: Option<Node>,
    /// `async` in seconds.
    pub background: Option<Node>,
    /// `poll` in seconds.
    pub poll: Option<Node>,
    /// True if the task is implicit: added by the engine, not written by the user.
    pub own: bool,
}

impl Task {
    /// Returns true if the task has a literal `changed_when: false`.
    pub fn is_declared_unchanging(&self) -> bool {
        self.changed_when
            .as_ref()
            .is_some_and(|node| matches!(node.data(), language::yaml::Data::Bool(false)))
    }

    /// The variables that the task registers.
    pub fn registered_names(&self) -> impl Iterator<Item = &String> {
        self.register.iter().chain(self.projections.iter().map(|(name, _)| name))
    }
}

/// A module call as written.
#[derive(Debug, Clone)]
pub struct Action {
    /// The source location of the module name.
    pub place: SourceLocation,
    /// The module name as written, such as `copy` or `ansible.builtin.copy`. It is a template for
    /// `action: "{{ x }} …"`.
    pub module: String,
    /// Named arguments, from a mapping, from `key=value` words, and from `args:`.
    pub args: Vars,
    /// The free-form argument, such as a command line or the file of an include.
    pub free_form: Option<Node>,
    /// Templates that yield whole argument dictionaries, lowest precedence first:
    /// `args: "{{ dict }}"`, then `copy: "{{ dict }}"`. The `args` field overrides them.
    pub templates: Vec<Node>,
    /// True if the task uses `local_action`, so it runs on the controller.
    pub local: bool,
    /// True if there is a free-form argument that the module does not accept.
    pub stray: bool,
}

/// A loop as written.
#[derive(Debug, Clone)]
pub struct Loop {
    /// The lookup of `with_NAME`, or `None` for `loop`.
    pub lookup: Option<String>,
    /// The items, or the lookup's terms.
    pub items: Node,
}

/// Keywords shared by plays, roles, blocks and tasks. `when`, `tags` and `vars` accumulate from
/// outer to inner levels. For the others, the innermost value wins.
#[derive(Debug, Clone, Default)]
pub struct Keywords {
    /// `when`, with one node per condition. All must be true.
    pub when: Vec<Node>,
    /// `tags`, as written.
    pub tags: Vec<Node>,
    /// `vars`.
    pub vars: Vars,
    /// Every other shared keyword by its name: `become`, `become_user`, `become_method`,
    /// `become_flags`, `become_exe`, `environment`, `connection`, `remote_user`, `port`, `no_log`,
    /// `check_mode`, `diff`, `ignore_errors`, `ignore_unreachable`, `any_errors_fatal`,
    /// `delegate_to`, `delegate_facts`, `run_once`, `throttle`, `timeout`, `module_defaults`,
    /// `collections`, `debugger`.
    pub others: Vars,
}

/// The variable that marks a play, or the plays of an import, as not needed by every inventory.
pub const OPTIONAL_PLAY_VARIABLE: &str = "engine_optional";

impl Keywords {
    /// Returns true if the play or import with these keywords may have no hosts without a warning.
    pub fn is_optional(&self) -> bool {
        self.vars.iter().any(|(name, node)| {
            name == OPTIONAL_PLAY_VARIABLE
                && matches!(node.data(), language::yaml::Data::Bool(true))
        })
    }

    /// Returns a keyword from `others`. If it is repeated, the last value wins.
    pub fn get(&self, name: &str) -> Option<&Node> {
        self.others.iter().rev().find(|(k, _)| k == name).map(|(_, v)| v)
    }
}
