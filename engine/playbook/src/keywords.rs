//! The keywords of plays, roles, blocks and tasks: their names and types, and the parsing of the
//! shared ones.
//!
//! The list follows the "Playbook Keywords" page of ansible-core 2.21.

use super::actions::is_module;
use super::reader::Reader;
use super::{Keywords, Vars};
use language::diagnostic::Diagnostic;
use language::yaml::{Data, Node};

/// The kind of object that a keyword is set on. Each variant is one bit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner {
    Play = 1,
    Role = 2,
    Block = 4,
    Task = 8,
    Import = 16,
    Handler = 32,
}

impl Owner {
    /// Returns the noun used in messages.
    pub(super) fn noun(self) -> &'static str {
        match self {
            Owner::Play => "a play",
            Owner::Role => "a role",
            Owner::Block => "a block",
            Owner::Task => "a task",
            Owner::Import => "`import_playbook`",
            Owner::Handler => "a handler",
        }
    }
}

/// The type of a keyword's value. A template is allowed wherever a string is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueType {
    Any,
    Text,
    Boolean,
    Number,
    Dict,
    /// A dictionary or a list of dictionaries.
    DictOrList,
    List,
    /// A string or a list.
    TextOrList,
    /// A string or a dictionary.
    TextOrDict,
}

/// The global functions and values available in every template.
pub const FUNCTIONS: &[&str] = &[
    "range",
    "dict",
    "lipsum",
    "cycler",
    "joiner",
    "namespace",
    "now",
    "undef",
    "omit",
    "lookup",
    "q",
    "query",
];

/// Returns true if a variable with this name would shadow a keyword or a template function.
pub(super) fn is_reserved(name: &str) -> bool {
    // `vars` and `user` are not mistaken for keywords when used as variable names.
    let keyword =
        || KEYWORDS.iter().any(|(k, _, owners)| *k == name && *owners != Owner::Import as u8);
    FUNCTIONS.contains(&name) || (!matches!(name, "vars" | "user") && keyword())
}

const ALL_OWNERS: u8 = 63;
const TASKS: u8 = 8 + 32;
const BLOCKS: u8 = 4 + TASKS;
const ROLES: u8 = 2 + BLOCKS;

/// Every keyword, with its name, its type, and the owners that accept it (a bit mask of [`Owner`]).
const KEYWORDS: &[(&str, ValueType, u8)] = &[
    ("any_errors_fatal", ValueType::Boolean, ALL_OWNERS),
    ("become", ValueType::Boolean, ALL_OWNERS),
    ("become_exe", ValueType::Text, ALL_OWNERS),
    ("become_flags", ValueType::Text, ALL_OWNERS),
    ("become_method", ValueType::Text, ALL_OWNERS),
    ("become_user", ValueType::Text, ALL_OWNERS),
    ("check_mode", ValueType::Boolean, ALL_OWNERS),
    ("collections", ValueType::TextOrList, ALL_OWNERS),
    ("connection", ValueType::Text, ALL_OWNERS),
    ("debugger", ValueType::Text, ALL_OWNERS),
    ("diff", ValueType::Boolean, ALL_OWNERS),
    ("environment", ValueType::DictOrList, ALL_OWNERS),
    ("ignore_errors", ValueType::Boolean, ALL_OWNERS),
    ("ignore_unreachable", ValueType::Boolean, ALL_OWNERS),
    ("module_defaults", ValueType::DictOrList, ALL_OWNERS),
    ("no_log", ValueType::Boolean, ALL_OWNERS),
    ("port", ValueType::Number, ALL_OWNERS),
    ("remote_user", ValueType::Text, ALL_OWNERS),
    ("run_once", ValueType::Boolean, ALL_OWNERS),
    ("throttle", ValueType::Number, ALL_OWNERS),
    ("timeout", ValueType::Number, ALL_OWNERS),
    ("delegate_facts", ValueType::Boolean, ROLES),
    ("delegate_to", ValueType::Text, ROLES),
    // Not an Ansible keyword.
    ("revert_after", ValueType::Text, BLOCKS),
    // The shared keywords end here: see `SHARED_KEYWORD_COUNT`.
    ("name", ValueType::Text, ALL_OWNERS),
    ("tags", ValueType::TextOrList, ALL_OWNERS),
    ("vars", ValueType::Dict, ALL_OWNERS),
    ("when", ValueType::Any, ROLES + 16),
    ("role", ValueType::Text, Owner::Role as u8),
    ("import_playbook", ValueType::Text, Owner::Import as u8),
    ("include", ValueType::Text, Owner::Import as u8),
    ("ansible.builtin.import_playbook", ValueType::Text, Owner::Import as u8),
    ("ansible.legacy.import_playbook", ValueType::Text, Owner::Import as u8),
    ("fact_path", ValueType::Text, Owner::Play as u8),
    ("force_handlers", ValueType::Boolean, Owner::Play as u8),
    ("gather_facts", ValueType::Boolean, Owner::Play as u8),
    ("gather_subset", ValueType::TextOrList, Owner::Play as u8),
    ("gather_timeout", ValueType::Number, Owner::Play as u8),
    ("handlers", ValueType::List, Owner::Play as u8),
    ("hosts", ValueType::Any, Owner::Play as u8),
    ("max_fail_percentage", ValueType::Number, Owner::Play as u8),
    ("order", ValueType::Text, Owner::Play as u8),
    ("post_tasks", ValueType::List, Owner::Play as u8),
    ("pre_tasks", ValueType::List, Owner::Play as u8),
    ("roles", ValueType::List, Owner::Play as u8),
    ("serial", ValueType::Any, Owner::Play as u8),
    ("strategy", ValueType::Text, Owner::Play as u8),
    ("tasks", ValueType::List, Owner::Play as u8),
    ("user", ValueType::Text, Owner::Play as u8),
    ("validate_argspec", ValueType::Any, Owner::Play as u8),
    ("vars_files", ValueType::TextOrList, Owner::Play as u8),
    ("vars_prompt", ValueType::DictOrList, Owner::Play as u8),
    ("block", ValueType::List, Owner::Block as u8),
    ("rescue", ValueType::List, Owner::Block as u8),
    ("always", ValueType::List, Owner::Block as u8),
    ("notify", ValueType::TextOrList, BLOCKS),
    ("action", ValueType::Any, TASKS),
    ("local_action", ValueType::Any, TASKS),
    ("args", ValueType::Any, TASKS),
    ("async", ValueType::Number, TASKS),
    ("poll", ValueType::Number, TASKS),
    ("changed_when", ValueType::Any, TASKS),
    ("failed_when", ValueType::Any, TASKS),
    ("delay", ValueType::Number, TASKS),
    ("retries", ValueType::Number, TASKS),
    ("until", ValueType::Any, TASKS),
    ("register", ValueType::TextOrDict, TASKS),
    ("loop", ValueType::Any, TASKS),
    ("loop_control", ValueType::Dict, TASKS),
    ("listen", ValueType::TextOrList, Owner::Handler as u8),
];

/// The number of leading entries of [`KEYWORDS`] that are stored in [`Keywords::others`].
const SHARED_KEYWORD_COUNT: usize = 24;

/// Returns the expected type of the keyword `name`, or `None` if `owner` does not accept it.
pub(super) fn expected_type(name: &str, owner: Owner) -> Option<ValueType> {
    KEYWORDS
        .iter()
        .find(|(n, _, owners)| *n == name && owners & owner as u8 != 0)
        .map(|(_, value_type, _)| *value_type)
}

/// Returns the keywords that `owner` accepts, with their types.
pub(super) fn keyword_types(owner: Owner) -> impl Iterator<Item = (&'static str, ValueType)> {
    KEYWORDS
        .iter()
        .filter(move |(_, _, owners)| owners & owner as u8 != 0)
        .map(|(name, value_type, _)| (*name, *value_type))
}

/// Returns the keywords that `owner` accepts.
pub(super) fn names(owner: Owner) -> impl Iterator<Item = &'static str> {
    KEYWORDS
        .iter()
        .filter(move |(_, _, owners)| owners & owner as u8 != 0)
        .map(|(name, _, _)| *name)
}

/// Returns true if tasks have a keyword of this name.
pub fn is_task_keyword(name: &str) -> bool {
    expected_type(name, Owner::Task).is_some()
}

/// Returns true if a boolean task keyword has a string value. An invalid string fails the task only
/// at runtime.
pub(super) fn has_deferred_boolean(name: &str, value: &Node) -> bool {
    expected_type(name, Owner::Task) == Some(ValueType::Boolean) && value.as_str().is_some()
}

/// Returns true if `name` is a boolean task keyword and `text` is neither a boolean nor a template.
pub fn is_invalid_boolean(name: &str, text: &str) -> bool {
    expected_type(name, Owner::Task) == Some(ValueType::Boolean)
        && !is_template(text)
        && !is_boolean_literal(text)
}

/// Returns true if a string contains a template.
pub(super) fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%")
}

/// Returns true if `name` is a valid variable name.
pub(super) fn is_variable_name(name: &str) -> bool {
    let mut chars = name.chars();
    chars.next().is_some_and(|c| c.is_ascii_alphabetic() || c == '_')
        && chars.all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Returns a description of the expected type if `node` does not match `value_type`, and `None`
/// otherwise. Templates match everything except task containers.
fn describe_type_mismatch(value_type: ValueType, node: &Node) -> Option<&'static str> {
    let data = match node.data() {
        Data::Unsafe(inner) => inner.data(),
        data => data,
    };
    let is_valid = match (value_type, data) {
        (_, Data::Null)
        | (ValueType::Any, _)
        | (ValueType::Boolean | ValueType::Number, Data::Vault(_)) => true,
        (ValueType::Text | ValueType::TextOrList, Data::List(_)) => {
            value_type == ValueType::TextOrList
        }
        (ValueType::Text | ValueType::TextOrList, data) => !matches!(data, Data::Map(_)),
        (ValueType::TextOrDict, data) => !matches!(data, Data::List(_)),
        (ValueType::Boolean, Data::Str(s)) => is_template(s) || is_boolean_literal(s),
        (ValueType::Boolean, data) => matches!(data, Data::Bool(_) | Data::Int(0 | 1)),
        (ValueType::Number, Data::Str(s)) => {
            is_template(s) || s.trim().trim_end_matches('%').parse::<f64>().is_ok()
        }
        (ValueType::Number, data) => matches!(data, Data::Int(_) | Data::Float(_)),
        (ValueType::DictOrList, Data::Str(s)) => is_template(s),
        (ValueType::DictOrList, data) => matches!(data, Data::Map(_) | Data::List(_)),
        (ValueType::Dict, data) => matches!(data, Data::Map(_)),
        (ValueType::List, data) => matches!(data, Data::List(_)),
    };
    let expected = match value_type {
        ValueType::Any => "set",
        ValueType::Text => "text",
        ValueType::Boolean => "a boolean",
        ValueType::Number => "a number",
        ValueType::Dict | ValueType::DictOrList => "a dictionary",
        ValueType::List => "a list",
        ValueType::TextOrList => "text or a list",
        ValueType::TextOrDict => "a name, or a dictionary of names and expressions",
    };
    (!is_valid).then_some(expected)
}

/// Returns true if a string is a boolean literal, such as `yes`, `off` or `1`.
fn is_boolean_literal(text: &str) -> bool {
    let text = text.trim().to_ascii_lowercase();
    ["y", "yes", "on", "1", "true", "t", "1.0", "n", "no", "off", "0", "false", "f", "0.0"]
        .contains(&text.as_str())
}

/// Returns a value's type with its article, for messages.
pub(super) fn describe_type(node: &Node) -> String {
    let name = node.type_name();
    let article = if name.starts_with('i') { "an" } else { "a" };
    format!("{article} {name}")
}

/// Returns the value for a key, unless it is null.
pub(super) fn non_null_value(map: &Node, key: &str) -> Option<Node> {
    map.get(key).filter(|node| !node.is_null()).cloned()
}

/// Returns a list's items, or any other value as a single item. `None` yields an empty list.
pub(super) fn as_items(node: Option<Node>) -> Vec<Node> {
    match node {
        Some(node) => match node.as_list() {
            Some(items) => items.to_vec(),
            None => vec![node],
        },
        None => Vec::new(),
    }
}

impl Reader<'_> {
    /// Reports keys that `owner` does not accept, non-string keys, and values of the wrong type.
    pub(super) fn check_keywords(&mut self, map: &Node, owner: Owner) {
        for (key, value) in map.as_map().unwrap_or_default() {
            match key.as_str() {
                None => self.error(
                    Diagnostic::input(format!("a key of {} must be a string", owner.noun()))
                        .at(key.place()),
                ),
                Some(name) if expected_type(name, owner).is_some() => {
                    self.check_value_type(name, value, owner)
                }
                Some(name) => self.report_unknown_keyword(name, key, owner),
            }
        }
    }

    /// Reports a keyword value of the wrong type.
    pub(super) fn check_value_type(&mut self, name: &str, value: &Node, owner: Owner) {
        if name == "debugger" {
            return self.check_debugger(value);
        }
        let Some(expected) = expected_type(name, owner)
            .and_then(|value_type| describe_type_mismatch(value_type, value))
        else {
            return;
        };
        let found = match value.as_str() {
            Some(text) if text.len() <= 40 && expected != "text" => format!("`{text}`"),
            _ => describe_type(value),
        };
        let error = Diagnostic::input(format!("`{name}` must be {expected}, not {found}"))
            .at(value.place());
        self.error(match (owner, name) {
            (Owner::Play, "roles") => error.with_ansible_message("A malformed role declaration was encountered."),
            (Owner::Play, "tasks" | "pre_tasks" | "post_tasks" | "handlers") => {
                let ansible_message = format!("A malformed block was encountered while loading {name}: {} should be a list or None", value.raw_value());
                error.with_ansible_message(format!("{ansible_message} but is {}", found.trim_start_matches("a ").trim_start_matches("an ")))
            }
            _ => error,
        });
    }

    /// Warns once about any `debugger` value other than `never` or null, because the engine has
    /// no task debugger.
    fn check_debugger(&mut self, value: &Node) {
        if matches!(value.as_str(), Some("never")) || value.is_null() {
            return;
        }
        let warning = Diagnostic::input("`debugger` has no effect: there is no task debugger");
        self.files.warn(
            warning.hint("use `-vv` to see results, or `engine plan` to see what a task would do"),
        );
    }

    /// Reports that `owner` has no keyword `name`, with a hint about where it belongs or the
    /// closest spelling.
    fn report_unknown_keyword(&mut self, name: &str, key: &Node, owner: Owner) {
        let mut error =
            Diagnostic::input(format!("{} has no keyword `{name}`", owner.noun())).at(key.place());
        let valid_owner = [Owner::Play, Owner::Block, Owner::Task, Owner::Handler]
            .into_iter()
            .find(|o| expected_type(name, *o).is_some());
        error = match valid_owner {
            _ if owner == Owner::Play && name == "include" => {
                error.hint("write `import_playbook` instead")
            }
            Some(other) => error.hint(format!("`{name}` is a keyword of {}", other.noun())),
            None if name.starts_with("sudo") => {
                error.hint(format!("write `{}` instead", name.replacen("sudo", "become", 1)))
            }
            None if is_module(name) || name.starts_with("with_") => {
                error.hint(format!("`{name}` belongs in a task, under `tasks`"))
            }
            None => error.suggest_similar(name, names(owner)),
        };
        let kind = match owner {
            Owner::Play => "Play",
            Owner::Role => "RoleInclude",
            Owner::Block => "Block",
            Owner::Task => "Task",
            Owner::Import => "PlaybookInclude",
            Owner::Handler => "Handler",
        };
        self.error(
            error.with_ansible_message(format!("'{name}' is not a valid attribute for a {kind}")),
        );
    }

    /// Reads the keywords that tasks inherit.
    pub(super) fn parse_keywords(&mut self, map: &Node) -> Keywords {
        let mut others = Vars::new();
        for (key, value) in
            map.as_map().unwrap_or_default().iter().filter(|(_, value)| !value.is_null())
        {
            match key.as_str() {
                Some(name)
                    if KEYWORDS[..SHARED_KEYWORD_COUNT].iter().any(|(n, _, _)| *n == name) =>
                {
                    others.push((name.to_string(), value.clone()))
                }
                _ => {}
            }
        }
        let vars =
            non_null_value(map, "vars").map(|node| self.parse_vars(&node)).unwrap_or_default();
        let tags = parse_tags(non_null_value(map, "tags"));
        for tag in &tags {
            if let Some(word @ ("all" | "tagged" | "untagged")) = tag.as_str() {
                let warning = Diagnostic::input(format!(
                    "the tag `{word}` has a special meaning for `--tags`"
                ))
                .at(tag.place());
                let advice = "we do not recommend doing this as it might give unexpected results";
                self.files.warn(warning.hint("choose another name").with_ansible_message(format!(
                    "Found reserved tagnames in tags: ['{word}'], {advice}"
                )));
            }
        }
        Keywords { when: as_items(non_null_value(map, "when")), tags, vars, others }
    }

    /// Parses the variables of a `vars` keyword.
    fn parse_vars(&mut self, node: &Node) -> Vars {
        let mut vars = Vars::new();
        // A list is reported elsewhere. Older versions of Ansible merged its dictionaries.
        let dictionaries = node.as_list().unwrap_or(std::slice::from_ref(node));
        for (key, value) in dictionaries.iter().filter_map(Node::as_map).flatten() {
            match key.as_str() {
                Some(name) if is_variable_name(name) => {
                    vars.push((name.to_string(), value.clone()))
                }
                _ => {
                    let name = key.as_str().map(|s| format!(" `{s}`")).unwrap_or_default();
                    let error =
                        Diagnostic::input(format!("invalid variable name{name}")).at(key.place());
                    self.error(error.hint("a name has letters, digits and underscores, and does not start with a digit"));
                }
            }
        }
        vars
    }
}

/// Returns one node per tag of a `tags` value, splitting strings at commas unless they are
/// templates.
fn parse_tags(node: Option<Node>) -> Vec<Node> {
    let mut tags = Vec::new();
    for node in as_items(node) {
        match node.as_str() {
            Some(text) if text.contains(',') && !is_template(text) => {
                let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty());
                tags.extend(
                    parts.map(|part| Node::new(node.place().clone(), Data::Str(part.into()))),
                );
            }
            _ => tags.push(node),
        }
    }
    tags
}
