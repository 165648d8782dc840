//! Parses playbooks and plays.

use super::actions::is_builtin_module;
use super::keywords::{Owner, as_items, describe_type, is_template, non_null_value};
use super::reader::Reader;
use super::{Keywords, Play, PlayItem, PlaybookImport, RoleUse};
use language::diagnostic::Diagnostic;
use language::yaml::{Data, Node};
use std::sync::Arc;

const HOST_ORDERS: &[&str] =
    &["inventory", "reverse_inventory", "sorted", "reverse_sorted", "shuffle"];

const VARS_PROMPT_KEYS: &[&str] =
    &["name", "prompt", "default", "private", "confirm", "encrypt", "salt_size", "salt", "unsafe"];

impl Reader<'_> {
    /// Parses the plays of a playbook.
    pub(super) fn parse_plays(&mut self, document: &Node) -> Vec<PlayItem> {
        if super::substitute::encrypted_file(document).is_some() {
            return Vec::new();
        }
        let Some(list) = document.as_list() else {
            let summary =
                format!("a playbook must be a list of plays, not {}", describe_type(document));
            let mut error = Diagnostic::input(summary).at(document.place());
            if document.get("hosts").is_some() {
                error = error.hint("start the play with `- `");
            } else if document.as_str().is_some() || document.get("all").is_some() {
                error = error.hint("an inventory is given with `-i`");
            }
            self.error(error);
            return Vec::new();
        };
        if list.is_empty() {
            let error = Diagnostic::input("the playbook has no plays").at(document.place());
            self.error(error.with_ansible_message("A playbook must contain at least one play"));
        }
        list.iter().filter_map(|node| self.parse_playbook_entry(node)).collect()
    }

    fn parse_playbook_entry(&mut self, node: &Node) -> Option<PlayItem> {
        if node.as_map().is_none() {
            self.error(
                Diagnostic::input(format!(
                    "a play must be a dictionary, not {}",
                    describe_type(node)
                ))
                .at(node.place()),
            );
            return None;
        }
        // `include` is the old name of `import_playbook`, unless the entry has `hosts` and so is a
        // play.
        let legacy_include = node.get("include").filter(|_| node.get("hosts").is_none());
        if let Some(file) = super::walk::imported_playbook(node).or(legacy_include) {
            if legacy_include.is_some() {
                self.warn_removed_include(file, "import_playbook");
            }
            self.check_keywords(node, Owner::Import);
            if file.is_null() {
                self.error(
                    Diagnostic::input("`import_playbook` needs a file name").at(file.place()),
                );
            }
            let keywords = Arc::new(self.parse_keywords(node));
            return Some(PlayItem::Import(PlaybookImport {
                place: node.place().clone(),
                file: file.clone(),
                keywords,
            }));
        }
        self.parse_play(node).map(|play| PlayItem::Play(Arc::new(play)))
    }

    pub(super) fn parse_play(&mut self, node: &Node) -> Option<Play> {
        self.check_keywords(node, Owner::Play);
        self.check_order(node);
        self.files.record_collections(node);
        if let (Some(user), Some(_)) = (node.get("user"), node.get("remote_user")) {
            let error =
                Diagnostic::input("a play has `user` or `remote_user`, not both").at(user.place());
            let ansible_message = "both 'user' and 'remote_user' are set for this play. The use of 'user' is deprecated, and should be removed";
            self.error(
                error
                    .hint("`user` is the older name: keep `remote_user`")
                    .with_ansible_message(ansible_message),
            );
        }
        let hosts = self.parse_hosts(node);
        let roles = non_null_value(node, "roles");
        let mut keywords = self.parse_keywords(node);
        // `user` is the old name of `remote_user`. In a task it is a module name.
        keywords
            .others
            .extend(non_null_value(node, "user").map(|user| ("remote_user".to_string(), user)));
        Some(Play {
            place: node.place().clone(),
            path: self.path.to_path_buf(),
            name: non_null_value(node, "name"),
            keywords: Arc::new(keywords),
            vars_files: as_items(non_null_value(node, "vars_files")),
            vars_prompt: self.parse_vars_prompt(node),
            gather_facts: non_null_value(node, "gather_facts"),
            gather_subset: non_null_value(node, "gather_subset"),
            gather_timeout: non_null_value(node, "gather_timeout"),
            fact_path: non_null_value(node, "fact_path"),
            serial: non_null_value(node, "serial"),
            strategy: non_null_value(node, "strategy"),
            order: non_null_value(node, "order"),
            max_fail_percentage: non_null_value(node, "max_fail_percentage"),
            force_handlers: non_null_value(node, "force_handlers"),
            validate_argspec: non_null_value(node, "validate_argspec"),
            roles: self.parse_role_uses(roles.as_ref()),
            pre_tasks: self.parse_items(node.get("pre_tasks"), Owner::Task),
            tasks: self.parse_items(node.get("tasks"), Owner::Task),
            post_tasks: self.parse_items(node.get("post_tasks"), Owner::Task),
            handlers: self.parse_items(node.get("handlers"), Owner::Handler),
            hosts: hosts?,
        })
    }

    /// Returns a play's `hosts` value. Records an error if it is missing, or is not a pattern or
    /// list of patterns.
    fn parse_hosts(&mut self, node: &Node) -> Option<Node> {
        let Some(hosts) = node.get("hosts") else {
            let mut error = Diagnostic::input("the play has no `hosts`").at(node.place());
            let module = node
                .as_map()?
                .iter()
                .filter_map(|(key, _)| key.as_str())
                .find(|key| is_builtin_module(key));
            error = match module {
                Some(module) => {
                    error.hint(format!("a task with `{module}` belongs under a play's `tasks`"))
                }
                None => error.hint("specify the hosts to run on, e.g. `hosts: all`"),
            };
            self.error(error);
            return None;
        };
        let is_pattern =
            |node: &Node| matches!(node.data(), Data::Str(text) if !text.trim().is_empty());
        let is_valid = match hosts.as_list() {
            Some(items) => !items.is_empty() && items.iter().all(is_pattern),
            None => is_pattern(hosts),
        };
        if !is_valid {
            let found = if hosts.is_null() {
                "nothing".to_string()
            } else {
                format!("this {}", hosts.type_name())
            };
            let error = Diagnostic::input(format!(
                "`hosts` must be a pattern or a list of patterns, not {found}"
            ))
            .at(hosts.place());
            let empty = hosts.is_null()
                || hosts.as_list().is_some_and(<[Node]>::is_empty)
                || hosts.as_str() == Some("");
            let ansible_message = "Hosts list cannot be empty. Please check your playbook";
            self.error(if empty { error.with_ansible_message(ansible_message) } else { error });
        }
        Some(hosts.clone())
    }

    /// Reports a play's `order` if it is neither a known value nor a template.
    fn check_order(&mut self, node: &Node) {
        let Some(order) = node.get("order") else { return };
        if let Some(text) =
            order.as_str().filter(|text| !is_template(text) && !HOST_ORDERS.contains(text))
        {
            let error = Diagnostic::input(format!(
                "`order` must be one of {}, not `{text}`",
                HOST_ORDERS.join(", ")
            ))
            .at(order.place());
            self.error(error.suggest_similar(text, HOST_ORDERS.iter().copied()));
        }
    }

    /// Returns the entries of a play's `vars_prompt`, and records errors for missing names and
    /// unknown keys.
    fn parse_vars_prompt(&mut self, node: &Node) -> Vec<Node> {
        let prompts = as_items(non_null_value(node, "vars_prompt"));
        for prompt in &prompts {
            if prompt.get("name").is_none_or(Node::is_null) {
                let error = Diagnostic::input("an entry of `vars_prompt` needs the key `name`")
                    .at(prompt.place());
                self.error(error.with_ansible_message(
                    "Invalid vars_prompt data structure, missing 'name' key",
                ));
            }
            for (key, _) in prompt.as_map().unwrap_or_default() {
                let name = key.as_str().unwrap_or_default();
                if !VARS_PROMPT_KEYS.contains(&name) {
                    let error = Diagnostic::input(format!(
                        "Invalid vars_prompt data structure, found unsupported key '{name}'"
                    ))
                    .at(key.place());
                    self.error(error.suggest_similar(name, VARS_PROMPT_KEYS.iter().copied()));
                }
            }
        }
        prompts
    }

    /// Parses a play's `roles` or a role's `dependencies`.
    pub(super) fn parse_role_uses(&mut self, list: Option<&Node>) -> Vec<RoleUse> {
        let list = list.and_then(Node::as_list).unwrap_or_default();
        list.iter().filter_map(|node| self.parse_role_use(node)).collect()
    }

    /// Parses one entry of `roles` or `dependencies`: a name, or a dictionary with keywords and
    /// parameters.
    fn parse_role_use(&mut self, node: &Node) -> Option<RoleUse> {
        let location = node.place().clone();
        if let Some(old) = node.as_str().filter(|text| text.contains(',') && !is_template(text)) {
            let error =
                Diagnostic::input(format!("`{old}` is not a valid role name")).at(&location);
            self.error(
                error
                    .hint("write `role: NAME`")
                    .with_ansible_message(format!("Invalid old style role requirement: {old}")),
            );
            return None;
        }
        if let Data::Str(_) | Data::Int(_) = node.data() {
            return Some(RoleUse {
                place: location,
                name: node.clone(),
                keywords: Arc::new(Keywords::default()),
                params: Vec::new(),
            });
        }
        let Some(pairs) = node.as_map() else {
            self.error(
                Diagnostic::input(format!(
                    "a role must be a name or a dictionary, not {}",
                    describe_type(node)
                ))
                .at(&location),
            );
            return None;
        };
        let Some(name) = non_null_value(node, "role").or_else(|| non_null_value(node, "name"))
        else {
            self.error(
                Diagnostic::input("the role has no name")
                    .at(&location)
                    .hint("name it with `role:`"),
            );
            return None;
        };
        let mut params = Vec::new();
        for (key, value) in pairs {
            match key.as_str() {
                Some(keyword) if super::keywords::expected_type(keyword, Owner::Role).is_some() => {
                    self.check_value_type(keyword, value, Owner::Role)
                }
                Some(param) => params.push((param.to_string(), value.clone())),
                None => {
                    self.error(Diagnostic::input("a role key must be a string").at(key.place()))
                }
            }
        }
        Some(RoleUse {
            place: location,
            name,
            keywords: Arc::new(self.parse_keywords(node)),
            params,
        })
    }
}
