//! The context that tasks inherit from their enclosing objects.

use super::RoleInstance;
use language::yaml::Node;
use playbook::Vars;
use protocol::hash_map::HashMap;
use protocol::value::Map;
use std::path::PathBuf;
use std::sync::Arc;

/// Everything that a task inherits from its play, roles, blocks and includes, together with its own
/// keywords.
#[derive(Debug, Clone, Default)]
pub struct Context {
    /// Conditions, outermost first. All must be true.
    pub when: Vec<Node>,
    /// Tags.
    pub tags: Vec<String>,
    /// `vars` of blocks and of the task, outermost first.
    pub vars: Vec<Arc<Vars>>,
    /// `vars` of includes, outermost first. They have higher precedence than other `vars`.
    pub params: Vec<Arc<Vars>>,
    /// Every other keyword, outermost first. The innermost wins, except that `environment` and
    /// `module_defaults` are combined.
    pub others: HashMap<String, Vec<Node>>,
    /// The handlers notified by enclosing blocks.
    pub notify: Vec<Node>,
    /// The role that the task belongs to.
    pub role: Option<Arc<RoleInstance>>,
    /// The directories of the enclosing task files, outermost first.
    pub dirs: Vec<PathBuf>,
    /// The enclosing blocks, outermost first.
    pub sections: Vec<Section>,
    /// The loop variables of enclosing includes.
    pub locals: Map,
    /// True for a handler, and for tasks that a handler includes.
    pub handler: bool,
    /// The position in the input: the play number, then each enclosing include with its item
    /// number.
    pub trail: Arc<str>,
}

impl Context {
    /// The innermost value of a keyword.
    pub(crate) fn innermost_keyword(&self, name: &str) -> Option<&Node> {
        self.others.get(name)?.last()
    }

    /// Returns the collections searched for short module names.
    pub fn collections(&self) -> Vec<String> {
        playbook::library::searched_collections(self.innermost_keyword("collections"))
    }

    /// Enters a role. Its tasks search the role's own collections, not the caller's.
    pub(crate) fn enter_role(&mut self, role: Arc<RoleInstance>) {
        self.others.remove("collections");
        self.others.extend(
            role.role.collections.clone().map(|named| ("collections".to_owned(), vec![named])),
        );
        self.role = Some(role);
    }
}

/// The section of a block that contains a task.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Section {
    /// The block's ID, unique within the run.
    pub block: u32,
    /// The section.
    pub part: SectionKind,
    /// True if the block has a `rescue`.
    pub rescues: bool,
    /// True if the block has an `always`.
    pub always: bool,
}

/// The sections of a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SectionKind {
    /// `block`.
    Body,
    /// `rescue`.
    Rescue,
    /// `always`.
    Always,
}
