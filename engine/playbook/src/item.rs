//! Parses lists of tasks and blocks.

use super::actions::{builtin_module_names, controller_action, is_builtin_module};
use super::keywords::{self, Owner, describe_type, is_template, is_variable_name, non_null_value};
use super::reader::Reader;
use super::{Action, Block, Item, Loop, Task, Vars, substitute};
use language::diagnostic::Diagnostic;
use language::offline::{self, Cause, CauseKind};
use language::yaml::{Data, Node};
use std::sync::Arc;

/// The keywords that `include_tasks` and `include_role` accept directly. Others belong under
/// `apply`.
const INCLUDE_KEYWORDS: &[&str] = &[
    "action",
    "local_action",
    "args",
    "collections",
    "debugger",
    "ignore_errors",
    "listen",
    "loop",
    "loop_control",
    "name",
    "no_log",
    "register",
    "run_once",
    "tags",
    "timeout",
    "vars",
    "when",
];

const LOOP_CONTROL: &[&str] =
    &["break_when", "extended", "extended_allitems", "index_var", "label", "loop_var", "pause"];

/// Keywords that may prevent a task from failing.
const FAILURE_SUPPRESSING_KEYWORDS: [&str; 3] = ["failed_when", "ignore_errors", "when"];

/// Keywords whose expressions can read the task's result as `_task`.
const RESULT_READING_KEYWORDS: [&str; 5] =
    ["when", "until", "changed_when", "failed_when", "loop_control"];

/// Returns true if an expression of a task mentions its result as `_task`.
fn reads_own_results(node: &Node) -> bool {
    RESULT_READING_KEYWORDS
        .iter()
        .filter_map(|key| node.get(key))
        .any(|value| value.raw_value().to_string().contains("_task"))
}

/// Returns true for `loop` and every `with_…`.
fn is_loop(key: &Node) -> bool {
    key.as_str().is_some_and(|name| name == "loop" || name.starts_with("with_"))
}

/// Returns true if a value can be the arguments of a module.
fn can_be_module_arguments(value: &Node) -> bool {
    matches!(value.data(), Data::Null | Data::Str(_) | Data::Map(_))
}

impl Reader<'_> {
    /// Parses a list of tasks and blocks. Null yields an empty list. `owner` is `Task` or
    /// `Handler`.
    pub(super) fn parse_items(&mut self, list: Option<&Node>, owner: Owner) -> Vec<Item> {
        let list = list.and_then(Node::as_list).unwrap_or_default();
        list.iter()
            .filter(|node| !node.is_null())
            .filter_map(|node| self.parse_item(node, owner).or_else(|| self.substitute_item(node)))
            .collect()
    }

    /// In a tolerant process, returns a substitute for a task that cannot be parsed.
    fn substitute_item(&self, node: &Node) -> Option<Item> {
        offline::is_tolerant().then(|| {
            let cause = Cause::of_file(CauseKind::Mistake, self.path);
            substitute::task(
                &cause.record_with(node.raw_value().to_string().as_bytes()),
                node.place(),
            )
        })
    }

    /// Parses one entry of a task list as a block or a task; `None`, with an error recorded, if it
    /// is neither.
    pub(super) fn parse_item(&mut self, node: &Node, owner: Owner) -> Option<Item> {
        if node.as_map().is_none() {
            let mut error = Diagnostic::input(format!(
                "a task must be a dictionary, not {}",
                describe_type(node)
            ))
            .at(node.place());
            if let Some(name) = node.as_str().filter(|name| is_builtin_module(name)) {
                error = error.hint(format!("write `{name}:` to call the module"));
            }
            self.error(error);
            return None;
        }
        if ["block", "rescue", "always"].iter().any(|key| node.get(key).is_some()) {
            return Some(Item::Block(Arc::new(self.parse_block(node, owner))));
        }
        self.parse_task(node, owner).map(|task| Item::Task(Arc::new(task)))
    }

    fn parse_block(&mut self, node: &Node, owner: Owner) -> Block {
        self.files.record_collections(node);
        self.check_keywords(node, Owner::Block);
        if node.get("block").is_none_or(Node::is_null) {
            self.error(Diagnostic::input("a block needs tasks under `block`").at(node.place()));
        }
        Block {
            place: node.place().clone(),
            name: non_null_value(node, "name"),
            keywords: Arc::new(self.parse_keywords(node)),
            notify: non_null_value(node, "notify"),
            body: self.parse_items(node.get("block"), owner),
            rescue: self.parse_items(node.get("rescue"), owner),
            always: self.parse_items(node.get("always"), owner),
        }
    }

    fn parse_task(&mut self, node: &Node, owner: Owner) -> Option<Task> {
        self.files.record_collections(node);
        let (key, value) = self.find_module_call(node, owner)?;
        let action = self.parse_action(&key, &value, node.get("args"))?;
        match controller_action(&action.module) {
            Some("include_tasks" | "include_role") => self.check_include(node, &action.module),
            Some("include") => self.warn_removed_include(&key, "include_tasks` or `import_tasks"),
            _ => {}
        }
        match controller_action(&action.module) {
            Some(import @ ("import_tasks" | "import_role")) => {
                self.check_import(node, &action, import)
            }
            Some("include_role") => self.check_role_file_arguments(&action),
            _ => {}
        }
        // An unnamed task is displayed with the module name as written, even if that name is
        // redirected.
        let written_module_name = || {
            key.as_str()
                .is_some_and(|name| name != action.module && !name.ends_with("action"))
                .then(|| key.clone())
        };
        let (register, projections) = self.parse_register(node);
        Some(Task {
            place: node.place().clone(),
            path: self.path.to_path_buf(),
            name: non_null_value(node, "name").or_else(written_module_name),
            keywords: Arc::new(self.parse_keywords(node)),
            action,
            looped: self.parse_loop(node),
            loop_control: self.parse_loop_control(node),
            reads_own_results: !projections.is_empty() || reads_own_results(node),
            register,
            projections: Arc::new(projections),
            until: non_null_value(node, "until"),
            retries: non_null_value(node, "retries"),
            delay: non_null_value(node, "delay"),
            changed_when: non_null_value(node, "changed_when"),
            failed_when: non_null_value(node, "failed_when"),
            notify: non_null_value(node, "notify"),
            listen: non_null_value(node, "listen"),
            background: non_null_value(node, "async"),
            poll: non_null_value(node, "poll"),
            own: false,
        })
    }

    /// Returns the key and value of a task's module call, and validates its other entries. Records
    /// an error and returns `None` unless there is exactly one call.
    fn find_module_call(&mut self, node: &Node, owner: Owner) -> Option<(Node, Node)> {
        let mut unknown_entries = Vec::new();
        let mut calls: Vec<&(Node, Node)> = Vec::new();
        for entry in node.as_map().unwrap_or_default() {
            match entry.0.as_str() {
                None => {
                    self.error(Diagnostic::input("a task key must be a string").at(entry.0.place()))
                }
                Some("action" | "local_action") => calls.push(entry),
                // An invalid boolean fails its task only at runtime, which a condition or `rescue`
                // may prevent.
                Some(name)
                    if keywords::has_deferred_boolean(name, &entry.1)
                        && FAILURE_SUPPRESSING_KEYWORDS.iter().any(|k| node.get(k).is_some()) => {}
                Some(name) if keywords::expected_type(name, owner).is_some() => {
                    self.check_value_type(name, &entry.1, owner)
                }
                Some(name) if name.starts_with("with_") => {}
                Some(name) if is_builtin_module(name) => calls.push(entry),
                Some(name) if self.files.may_have_external_module(name, self.path) => {
                    calls.push(entry)
                }
                Some(_) => unknown_entries.push(entry),
            }
        }
        if let [call] = calls[..] {
            let module = call.0.as_str().unwrap_or_default();
            for (key, _) in unknown_entries {
                self.report_unknown_key(key, module, owner);
            }
            return Some(call.clone());
        }
        if let [first, second, ..] = calls[..] {
            let (first, second) = (&first.0, &second.0);
            let summary = format!(
                "a task calls one module, not both `{}` and `{}`",
                first.as_str()?,
                second.as_str()?
            );
            let error = Diagnostic::input(summary)
                .at(second.place())
                .hint("split it into two tasks, each starting with `- `");
            self.error(error.with_ansible_message(format!(
                "conflicting action statements: {}, {}",
                first.as_str()?,
                second.as_str()?
            )));
            return None;
        }
        self.report_missing_module(node, &unknown_entries);
        // The arguments and keywords of an unknown module are still worth checking.
        match unknown_entries[..] {
            [call] if can_be_module_arguments(&call.1) => Some(call.clone()),
            _ => None,
        }
    }

    /// Records the error for a key of a task that is neither a keyword nor a module.
    fn report_unknown_key(&mut self, key: &Node, module: &str, owner: Owner) {
        let name = key.as_str().unwrap_or_default();
        let mut error =
            Diagnostic::input(format!("a task has no keyword `{name}`")).at(key.place());
        error = match [Owner::Handler, Owner::Block, Owner::Play]
            .into_iter()
            .find(|other| keywords::expected_type(name, *other).is_some())
        {
            Some(other) => error.hint(format!("`{name}` is a keyword of {}", other.noun())),
            None if name.starts_with("sudo") => {
                error.hint(format!("write `{}` instead", name.replacen("sudo", "become", 1)))
            }
            None => error.suggest_similar(name, keywords::names(owner)),
        };
        if error.hints.is_empty() {
            error = error
                .hint(format!("if it is an argument of `{module}`, indent it below `{module}:`"));
        }
        let kind = if owner == Owner::Handler { "Handler" } else { "Task" };
        self.error(
            error.with_ansible_message(format!("'{name}' is not a valid attribute for a {kind}")),
        );
    }

    /// Records the errors for a task without a known module, reporting its unknown keys
    /// `unknown_entries` as misspelt modules or keywords.
    fn report_missing_module(&mut self, node: &Node, unknown_entries: &[&(Node, Node)]) {
        if unknown_entries.iter().any(|(key, _)| key.as_str() == Some("hosts")) {
            let error =
                Diagnostic::input("this is a play, but tasks are expected here").at(node.place());
            return self.error(
                error.hint("to run the plays in another file, use `import_playbook` in a playbook"),
            );
        }
        if unknown_entries.is_empty() {
            let error = Diagnostic::input("the task calls no module")
                .at(node.place())
                .with_ansible_message("no module/action detected in task.");
            return self.error(
                error.hint(
                    "a task needs a module's name with its arguments, e.g. `debug: msg=hello`",
                ),
            );
        }
        for (key, value) in unknown_entries {
            let name = key.as_str().unwrap_or_default();
            // Prefer a keyword over an equally close module name, because there are fewer keywords.
            let suggestion = protocol::arguments::closest_match(
                name,
                keywords::names(Owner::Task).chain(builtin_module_names()),
            );
            // A key with arguments must be a module.
            let has_arguments =
                value.as_map().is_some() || value.as_str().is_some_and(|text| text.contains('='));
            match suggestion.filter(|suggestion| {
                !has_arguments && keywords::expected_type(suggestion, Owner::Task).is_some()
            }) {
                Some(keyword) => {
                    let error =
                        Diagnostic::input(format!("`{name}` is neither a keyword nor a module"))
                            .at(key.place());
                    self.error(error.hint(format!("did you mean `{keyword}`?")));
                }
                None => self.report_unknown_module(
                    name,
                    key.place(),
                    unknown_entries.len() == 1 && can_be_module_arguments(value),
                ),
            }
        }
    }

    /// Records an error for each keyword that a dynamic include does not accept directly and that
    /// belongs under `apply`.
    fn check_include(&mut self, node: &Node, module: &str) {
        for (key, _) in node.as_map().unwrap_or_default() {
            let Some(name) = key.as_str() else { continue };
            if keywords::expected_type(name, Owner::Task).is_some()
                && !INCLUDE_KEYWORDS.contains(&name)
            {
                let error =
                    Diagnostic::input(format!("`{module}` does not take the keyword `{name}`"))
                        .at(key.place());
                self.error(error.hint(format!(
                    "put it under `apply` of `{module}` to apply it to the included tasks"
                )));
            }
        }
    }

    /// Records an error if a static import has a loop (it is read before any item is known),
    /// `apply` (its own keywords are inherited), or an invalid `…_from`.
    fn check_import(&mut self, node: &Node, action: &Action, import: &str) {
        let mut loops = node
            .as_map()
            .unwrap_or_default()
            .iter()
            .filter(|(key, value)| is_loop(key) && !value.is_null());
        if let Some((key, _)) = loops.next() {
            let include = import.replace("import", "include");
            let error = Diagnostic::input(format!("`{import}` cannot have a loop")).at(key.place());
            let error = error.hint(format!(
                "write `{include}`: it is read while the playbook runs, once for each item"
            ));
            self.error(error.with_ansible_message(format!(
                "You cannot use loops on '{import}' statements. You should use '{include}' instead."
            )));
        }
        if let Some((_, value)) = action.args.iter().find(|(name, _)| name == "apply") {
            let error =
                Diagnostic::input(format!("`{import}` does not take `apply`")).at(value.place());
            let error = error.hint(format!(
                "put the keywords at the same level as `{import}`: they apply to every imported task"
            ));
            self.error(error.with_ansible_message(format!("Invalid options for {import}: apply")));
        }
        self.check_role_file_arguments(action);
    }

    /// Records an error for each `…_from` argument of a role that is a list or a dictionary instead
    /// of one file name.
    fn check_role_file_arguments(&mut self, action: &Action) {
        for (name, value) in action.args.iter().filter(|(name, _)| name.ends_with("_from")) {
            if value.as_list().is_some() || value.as_map().is_some() {
                let error = Diagnostic::input(format!(
                    "`{name}` must be a single file name, not {}",
                    describe_type(value)
                ))
                .at(value.place());
                let found = value.raw_value().python_type();
                self.error(error.with_ansible_message(format!(
                    "Expected a string for {name} but got <class '{found}'> instead"
                )));
            }
        }
    }

    /// Parses a task's `loop` or `with_…` keyword, and records an error if it has several.
    fn parse_loop(&mut self, node: &Node) -> Option<Loop> {
        let mut found: Option<(&Node, Loop)> = None;
        for (key, value) in node.as_map()?.iter().filter(|(_, value)| !value.is_null()) {
            let lookup = match key.as_str() {
                Some("loop") => None,
                Some(name) => match name.strip_prefix("with_") {
                    Some(lookup) => Some(lookup.to_string()),
                    None => continue,
                },
                None => continue,
            };
            if let Some((first, _)) = &found {
                let summary = format!(
                    "a task has one loop, not both `{}` and `{}`",
                    first.as_str()?,
                    key.as_str()?
                );
                self.error(Diagnostic::input(summary).at(key.place()));
                continue;
            }
            if lookup.is_none() {
                self.check_loop(value);
            }
            found = Some((key, Loop { lookup, items: value.clone() }));
        }
        found.map(|(_, parsed_loop)| parsed_loop)
    }

    fn check_loop(&mut self, value: &Node) {
        let is_valid = match value.data() {
            Data::Str(text) => is_template(text),
            Data::Unsafe(inner) => inner.as_list().is_some(),
            data => matches!(data, Data::List(_)),
        };
        if is_valid {
            return;
        }
        let error = Diagnostic::input(format!(
            "`loop` must be a list or a template that evaluates to one, not {}",
            describe_type(value)
        ));
        let error = error.at(value.place());
        self.error(match value.data() {
            Data::Str(text) if is_variable_name(text) => {
                error.hint(format!("write `\"{{{{ {text} }}}}\"` for the variable"))
            }
            Data::Map(_) => {
                error.hint("write `loop: \"{{ … | dict2items }}\"` to loop over a dictionary")
            }
            _ => error,
        });
    }

    fn parse_loop_control(&mut self, node: &Node) -> Option<Node> {
        let control = non_null_value(node, "loop_control")?;
        for (key, _) in control.as_map().unwrap_or_default() {
            let name = key.as_str().unwrap_or_default();
            if !LOOP_CONTROL.contains(&name) {
                let error = Diagnostic::input(format!("`loop_control` has no key `{name}`"))
                    .at(key.place());
                self.error(error.suggest_similar(name, LOOP_CONTROL.iter().copied()));
            }
        }
        Some(control)
    }

    /// Parses `register`. Returns the variable's name or, for the dictionary form, each variable
    /// with the template of its expression.
    fn parse_register(&mut self, node: &Node) -> (Option<String>, Vars) {
        let Some(register) = non_null_value(node, "register") else { return (None, Vars::new()) };
        let Some(pairs) = register.as_map() else {
            self.check_variable_name("register", &register);
            return (Some(register.as_str().unwrap_or_default().to_string()), Vars::new());
        };
        let mut projections = Vars::new();
        for (name, expression) in pairs {
            self.check_variable_name("register", name);
            if let Some(text) = expression.as_str().filter(|text| is_template(text)) {
                let error = Diagnostic::input(
                    "`register` takes expressions, which are written without `{{ }}`",
                )
                .at(expression.place());
                self.error(
                    error.hint(format!(
                        "write `{}`",
                        text.replace("{{", "").replace("}}", "").trim()
                    )),
                );
            }
            let template = match expression.data() {
                Data::Str(text) => {
                    Node::new(expression.place().clone(), Data::Str(as_template(text).into()))
                }
                _ => expression.clone(),
            };
            projections.push((name.as_str().unwrap_or_default().to_string(), template));
        }
        (None, projections)
    }

    /// Records an error if the value of `keyword` is not a valid variable name.
    fn check_variable_name(&mut self, keyword: &str, name: &Node) {
        if name.as_str().is_some_and(is_variable_name) {
            return;
        }
        let raw_name = name.raw_value();
        let error = Diagnostic::input(format!(
            "`{keyword}` must name a variable, and `{raw_name}` is not a valid name"
        ))
        .at(name.place());
        let error = error.with_ansible_message(format!("Invalid variable name '{raw_name}'."));
        self.error(
            error.hint(
                "a name has letters, digits and underscores, and does not start with a digit",
            ),
        );
    }
}

/// Wraps an expression in a template. Backslashes are literal in the strings of playbook templates,
/// but start Jinja escapes in bare expressions, so the escapes are resolved here.
fn as_template(expression: &str) -> String {
    let (mut text, mut characters) =
        (String::with_capacity(expression.len() + 6), expression.chars());
    while let Some(character) = characters.next() {
        match (character, characters.as_str().chars().next()) {
            ('\\', Some(next @ ('\\' | 'n' | 't'))) => {
                text.push(match next {
                    'n' => '\n',
                    't' => '\t',
                    other => other,
                });
                characters.next();
            }
            _ => text.push(character),
        }
    }
    format!("{{{{ {text} }}}}")
}
