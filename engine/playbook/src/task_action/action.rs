//! Parses a task's module and arguments, in every form that Ansible accepts.

use crate::actions::{
    accepts_free_form, builtin_module_names, is_builtin_module, is_command, is_command_option,
    short_name,
};
use crate::controller_actions::{self, Trait};
use crate::key_value::{Unbalanced, WordLocator};
use crate::keywords::{describe_type, is_template};
use crate::reader::Reader;
use crate::task_action::file_mode::{decimal_mode_warning, unambiguous_mode};
use crate::{Action, Vars, key_value, library};
use language::diagnostic::{Diagnostic, Result};
use language::source::{Source, SourceLocation};
use language::yaml::{Data, Node};

/// Ansible modules whose names look like typos of other modules.
const LOOKALIKE_MODULES: [&str; 2] = ["dnf5", "pip3"];

/// Returns true if a module name is definitely a typo. Other similar names may belong to a
/// collection (`snap` resembles `stat`).
fn is_definite_typo(name: &str) -> bool {
    let short = short_name(name);
    // A fully qualified collection name is not a typo.
    let is_collection_name = name.split('.').count() > 2 && !name.starts_with("ansible.");
    !is_collection_name
        && !LOOKALIKE_MODULES.contains(&short)
        && builtin_module_names().any(|known| protocol::arguments::is_single_typo(short, known))
}

/// Builds the error for an unknown module, suggesting the closest name.
pub fn unknown_module_error(name: &str, location: &SourceLocation) -> Diagnostic {
    let error = Diagnostic::input(format!("unknown module `{name}`"))
        .at(location)
        .suggest_similar(short_name(name), builtin_module_names());
    let reason =
        "This often indicates a misspelling, missing collection, or incorrect module path.";
    let error =
        error.with_ansible_message(format!("couldn't resolve module/action '{name}'. {reason}"));
    if is_definite_typo(name) {
        return error;
    }
    // Installation instructions make the generic hints unnecessary.
    if let Some(install_hint) = library::collection_install_hint(name, location.source.path()) {
        return error.hint(install_hint);
    }
    let error = if error.hints.is_empty() {
        error.hint("run `engine modules` to list the available modules")
    } else {
        error
    };
    error.hint("other modules are looked up in `library` next to the playbook or role, in collections, and in a locally installed ansible-core")
}

impl Reader<'_> {
    /// Parses `module: value`, `action: value` or `local_action: value`, with the task's `args` as
    /// defaults.
    pub(crate) fn parse_action(
        &mut self,
        key: &Node,
        value: &Node,
        args: Option<&Node>,
    ) -> Option<Action> {
        let location = key.place().clone();
        let mut action = match key.as_str()? {
            keyword @ ("action" | "local_action") => {
                let parsed = self.parse_action_keyword(keyword, value)?;
                if !is_builtin_module(&parsed.module)
                    && !is_template(&parsed.module)
                    && !self.files.may_have_external_module(&parsed.module, self.path)
                {
                    self.report_unknown_module(&parsed.module, &parsed.place, true);
                }
                Action { local: keyword == "local_action", ..parsed }
            }
            module => {
                let module = self.follow_redirects(module, &location);
                let mut action = bare_action(location, module);
                self.parse_arguments(&mut action, value);
                action
            }
        };
        if let Some(args) = args {
            self.merge_args_keyword(&mut action, args);
        }
        Some(action)
    }

    /// Returns a module's name after collection redirects, and records their warnings and errors.
    fn follow_redirects(&mut self, name: &str, location: &SourceLocation) -> String {
        if is_builtin_module(name) || is_template(name) {
            return name.to_owned();
        }
        match library::routes::resolve_name(name, self.path).map(|resolution| resolution.module) {
            Ok(route) => {
                route
                    .warnings
                    .into_iter()
                    .for_each(|warning| self.files.warn(Diagnostic::input(warning).at(location)));
                route.name
            }
            Err(reason) => {
                self.error(Diagnostic::input(reason).at(location));
                name.to_owned()
            }
        }
    }

    /// Records the error for an unknown module. With `can_defer`, only if the name is clearly a
    /// typo: the task may never run, so other names are checked when the play is expanded or the
    /// task is reached.
    pub(crate) fn report_unknown_module(
        &mut self,
        name: &str,
        location: &SourceLocation,
        can_defer: bool,
    ) {
        let error = unknown_module_error(name, location);
        if !can_defer || is_definite_typo(name) {
            self.error(error);
        }
    }

    /// Parses the value of the keyword `keyword`, which is `action` or `local_action`: `module
    /// k=v`, `{module: name, …}` or `{module: name, args: …}`.
    fn parse_action_keyword(&mut self, keyword: &str, value: &Node) -> Option<Action> {
        if value.as_map().is_none() {
            let Some(text) = value.as_str() else {
                self.error(
                    Diagnostic::input(format!(
                        "`{keyword}` must be a module name, not {}",
                        describe_type(value)
                    ))
                    .at(value.place()),
                );
                return None;
            };
            return self.parse_module_and_arguments(keyword, text, value.place());
        }
        let Some(module) = value.get("module") else {
            self.error(
                Diagnostic::input(format!("`{keyword}` needs the key `module`")).at(value.place()),
            );
            return None;
        };
        let text = module.as_str().unwrap_or_default();
        let mut action = self.parse_module_and_arguments(keyword, text, module.place())?;
        let sibling_args = value
            .as_map()
            .unwrap_or_default()
            .iter()
            .filter(|(key, _)| !matches!(key.as_str(), Some("module" | "args")));
        // Arguments after the module name override sibling keys, and `args` overrides both.
        let inline_args = std::mem::take(&mut action.args);
        self.add_dictionary_arguments(&mut action, sibling_args);
        inline_args
            .into_iter()
            .for_each(|(name, value)| set_argument(&mut action.args, &name, value));
        if let Some(args) = value.get("args") {
            self.parse_arguments(&mut action, args);
        }
        Some(action)
    }

    /// Parses a string of the form `module k=v …`, the value of `action` or `local_action`
    /// (`keyword`), into a module call.
    fn parse_module_and_arguments(
        &mut self,
        keyword: &str,
        text: &str,
        location: &SourceLocation,
    ) -> Option<Action> {
        let first = match key_value::split(text) {
            Ok((_, words)) => words.first().map(|word| word.text),
            Err(error) => {
                self.report_unbalanced(&error, keyword, location);
                return None;
            }
        };
        let Some(module) = first else {
            self.error(Diagnostic::input(format!("`{keyword}` needs a module name")).at(location));
            return None;
        };
        let mut locator = WordLocator::new(location, text);
        let location = locator.locate_next(module);
        let mut action = bare_action(location.clone(), self.follow_redirects(module, &location));
        let rest = text.trim_start()[module.len()..].trim_start();
        if !rest.is_empty() {
            let arguments_location = locator.locate_next(rest);
            self.parse_string_arguments(
                &mut action,
                &Node::new(arguments_location, Data::Str(rest.into())),
                rest,
            );
        }
        Some(action)
    }

    /// Parses the value of a module key into its arguments.
    fn parse_arguments(&mut self, action: &mut Action, value: &Node) {
        match value.data() {
            Data::Null => {}
            Data::Map(pairs) => self.add_dictionary_arguments(action, pairs.iter()),
            Data::Str(text) => self.parse_string_arguments(action, value, text),
            Data::Unsafe(_) | Data::Vault(_) if accepts_free_form(&action.module) => {
                action.free_form = Some(value.clone())
            }
            _ => {
                let summary = format!(
                    "the arguments of `{}` must be a dictionary or text, not {}",
                    action.module,
                    describe_type(value)
                );
                let mut error = Diagnostic::input(summary).at(value.place());
                if is_command(&action.module) && value.as_list().is_some() {
                    error = error.hint("a list of words goes under `argv`");
                }
                self.error(error);
            }
        }
    }

    /// Adds dictionary entries to the arguments of a module call; `_raw_params` becomes its
    /// free-form part.
    fn add_dictionary_arguments<'n>(
        &mut self,
        action: &mut Action,
        pairs: impl Iterator<Item = &'n (Node, Node)>,
    ) {
        for (key, value) in pairs {
            match key.as_str() {
                Some("_raw_params") => action.free_form = Some(value.clone()),
                Some(name) => {
                    decimal_mode_warning(&action.module, name, value)
                        .into_iter()
                        .for_each(|warning| self.files.warn(warning));
                    let mode = unambiguous_mode(&action.module, name, value);
                    set_argument(&mut action.args, name, mode.unwrap_or_else(|| value.clone()));
                }
                None => self.error(
                    Diagnostic::input(format!(
                        "the name of an argument of `{}` must be a string",
                        action.module
                    ))
                    .at(key.place()),
                ),
            }
        }
    }

    /// Parses a string into the arguments of a module call: `key=value` words, templates for whole
    /// argument dictionaries, and free-form text. Sets `action.stray` if there is free-form text
    /// that the module does not accept.
    fn parse_string_arguments(&mut self, action: &mut Action, value: &Node, text: &str) {
        let (leading_space, words) = match key_value::split(text) {
            Ok(split) => split,
            Err(error) => return self.report_unbalanced(&error, &action.module, value.place()),
        };
        let takes_command_line = is_command(&action.module);
        let arguments_are_data =
            controller_actions::has_trait(short_name(&action.module), Trait::ArgumentsAreData);
        if is_lone_template(text)
            && words.len() == 1
            && (arguments_are_data || !accepts_free_form(&action.module))
        {
            action.templates.push(value.clone());
            return;
        }
        let parse_option = |word: &key_value::Word<'_>| {
            key_value::key_value(word.text)
                .filter(|(key, _)| !takes_command_line || is_command_option(key))
        };
        let is_stray =
            |word: &key_value::Word<'_>| parse_option(word).is_none() && word.text != "\\";
        // Do not report stray words before the task runs. A template may supply the remaining
        // arguments, and the task may never run.
        let mut stray_words =
            words.iter().filter(|word| !accepts_free_form(&action.module) && is_stray(word));
        let argument_template = stray_words
            .next()
            .filter(|word| stray_words.next().is_none() && is_lone_template(word.text))
            .map(|word| word.text);
        let is_known =
            is_builtin_module(&action.module) || words.iter().any(|word| is_template(word.text));
        action.stray |= is_known
            && argument_template.is_none()
            && !accepts_free_form(&action.module)
            && words.iter().any(is_stray);
        let mut locator = WordLocator::new(value.place(), text);
        for word in &words {
            let location = locator.locate_next(word.text);
            if let Some((key, argument_value)) = parse_option(word) {
                set_argument(
                    &mut action.args,
                    &key,
                    Node::new(location, Data::Str(argument_value.into())),
                );
            } else if argument_template == Some(word.text) {
                action.templates.push(Node::new(location, Data::Str(word.text.into())));
            }
        }
        if let Some(free_form) = key_value::join_free_form(leading_space, &words, |word| {
            parse_option(word).is_some() || argument_template == Some(word.text)
        }) {
            let location = if free_form == text {
                value.place().clone()
            } else {
                WordLocator::new(value.place(), text).locate_next(&free_form)
            };
            action.free_form = Some(Node::new(location, Data::Str(free_form.into())));
        }
    }

    /// Merges a task's `args` into a module call; the arguments written under the module itself
    /// win.
    fn merge_args_keyword(&mut self, action: &mut Action, args: &Node) {
        match args.data() {
            Data::Null => {}
            Data::Map(pairs) => {
                let module_args = std::mem::take(&mut action.args);
                let free_form = action.free_form.take();
                self.add_dictionary_arguments(action, pairs.iter());
                action.free_form = free_form.or(action.free_form.take());
                for (name, value) in module_args {
                    set_argument(&mut action.args, &name, value);
                }
            }
            Data::Str(text) if is_lone_template(text) => {
                action.templates.insert(0, args.clone());
            }
            _ => self.error(
                Diagnostic::input(
                    "`args` must be a dictionary or a template that evaluates to one",
                )
                .at(args.place()),
            ),
        }
    }

    /// Records the error for a quote or template that is never closed in a module's arguments.
    fn report_unbalanced(&mut self, error: &Unbalanced, module: &str, location: &SourceLocation) {
        let error = Diagnostic::input(format!(
            "`{}` is never closed in the arguments of `{module}`",
            error.0
        ))
        .at(location);
        self.error(error.hint(
            "write the arguments as a dictionary, or quote text that contains an apostrophe",
        ));
    }
}

/// Parses the `key=value` words of a command-line option, such as `-e 'a=1 b="x y"'`.
///
/// # Errors
/// If a quote or template is not closed, or a word is not `key=value`.
pub fn parse_key_values(text: &str, source: &Source) -> Result<Vars> {
    let start = SourceLocation { source: source.clone(), line: 1, column: 1, length: 0 };
    let (_, words) = key_value::split(text).map_err(|unbalanced| {
        Diagnostic::input(format!("`{}` is never closed", unbalanced.0))
            .at(&start)
            .hint("quote the text")
    })?;
    let mut locator = WordLocator::new(&start, text);
    let mut vars = Vars::new();
    for word in words {
        let location = locator.locate_next(word.text);
        let Some((key, value)) = key_value::key_value(word.text) else {
            return Err(Box::new(
                Diagnostic::input(format!("`{}` is not `name=value`", word.text)).at(&location),
            ));
        };
        set_argument(&mut vars, &key, Node::new(location, Data::Str(value.into())));
    }
    Ok(vars)
}

/// Returns a call of `module` without any arguments.
fn bare_action(location: SourceLocation, module: String) -> Action {
    Action {
        place: location,
        module,
        args: Vars::new(),
        free_form: None,
        templates: Vec::new(),
        local: false,
        stray: false,
    }
}

/// Returns true if a string starts with `{{` and ends with `}}`, unless one of its templates is the
/// key of a `key=value` word.
fn is_lone_template(text: &str) -> bool {
    let text = text.trim();
    let has_templated_key =
        text.match_indices("}}=").any(|(at, _)| !text[at + 3..].starts_with('='));
    text.starts_with("{{") && text.ends_with("}}") && !has_templated_key
}

/// Sets an argument. The last value wins.
fn set_argument(args: &mut Vars, name: &str, value: Node) {
    match args.iter_mut().find(|(existing, _)| existing == name) {
        Some((_, old)) => *old = value,
        None => args.push((name.to_string(), value)),
    }
}
